// Commands that make Docker do what Flotilla does by design.
import {
  containerOf,
  projectsAfter,
  type Service,
  type Step,
  type Target,
  targetsOf,
} from "./history/history.js";
import { composeScript } from "./history/script.js";
import type { Recording } from "./record.js";

/** Commands to run under Docker around a step. */
export interface Imitation {
  readonly before?: readonly string[];
  readonly after?: readonly string[];
}

/** Deploys the working file again after a failed update. */
export function rollBack(step: Step): Imitation {
  if (step.kind !== "failed update") return {};
  return { after: [composeScript(step.project, "up -d", step.service)] };
}

/** Returns the settings that a service's file had when its container was created. */
function deployedSettings(target: Target, { history, results }: Recording): Service | undefined {
  const name = containerOf(target);
  const created = results.findLastIndex(
    ({ containers }) => containers[name]?.["socket ID"] === "new",
  );
  return projectsAfter(history, created)[target.project]?.services[target.service];
}

/** Starts the containers that ran before a reboot, unless they have `restart: "no"`, and keeps the others stopped. */
export function keepStates(step: Step, soFar: Recording): Imitation {
  if (step.kind !== "reboot") return {};
  const before: string[] = [];
  const after: string[] = [];
  for (const target of targetsOf(soFar.history.projects)) {
    const name = containerOf(target);
    const aspects = soFar.results.at(-1)?.containers[name];
    const state = aspects?.["socket state"];
    const policy = aspects?.["socket restart policy"];
    // Docker also reports the policy "no" for a service without the key.
    const { restart } = deployedSettings(target, soFar) ?? {};
    if (state === "running" && (restart === undefined || restart === "on-failure")) {
      after.push(`docker start ${name}`);
    }
    if (state === "exited" && policy !== "no") {
      before.push(`docker update --restart no ${name}`);
      after.push(`docker update --restart ${policy} ${name}`);
    }
  }
  return { before, after };
}

/** Stops and starts the containers that run, as a move does. */
export function restartAll(step: Step, { results }: Recording): Imitation {
  if (step.kind !== "move") return {};
  const containers = Object.entries(results.at(-1)?.containers ?? {});
  const running = containers.filter(([, { process }]) => process).map(([name]) => name);
  return { after: running.length > 0 ? [`docker restart ${running.join(" ")}`] : [] };
}

/** Whether a container runs, and its mounted configuration was written after its start. */
function hasEditedConfig(target: Target, { history, results }: Recording): boolean {
  if (!history.projects[target.project]?.services[target.service]?.config) return false;
  const name = containerOf(target);
  const written = history.steps.findLastIndex(
    (step) => step.kind === "write" && containerOf(step) === name,
  );
  const seen = results.map(({ containers }) => containers[name]);
  const started = seen.findLastIndex(
    (now, index) => now?.["container"] === "new" || now?.["starts"] !== seen[index - 1]?.["starts"],
  );
  return seen.at(-1)?.["process"] !== undefined && written > started;
}

/** Removes the containers with edited configuration that an `up` selects, so that it creates them again. */
export function recreateEdited(step: Step, soFar: Recording): Imitation {
  if (step.kind !== "compose" || !/^up(?!.*--no-recreate)/.test(step.command)) return {};
  const { projects } = soFar.history;
  const selectsAll = !step.service || projects[step.project]?.services[step.service]?.dependency;
  const edited = targetsOf(projects)
    .filter(
      ({ project, service }) =>
        project === step.project && (selectsAll || service === step.service),
    )
    .filter((target) => hasEditedConfig(target, soFar));
  return {
    before: edited.map(({ project, service }) => composeScript(project, "rm -sf", service)),
  };
}
