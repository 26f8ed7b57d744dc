// Commands that make Docker do what Flotilla does by design.
import { containerOf, type Step, type Target, targetsOf } from "./history/history.js";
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

/** Starts the containers that ran before a reboot, and keeps the others stopped. */
export function keepStates(step: Step, { results }: Recording): Imitation {
  if (step.kind !== "reboot") return {};
  const before: string[] = [];
  const after: string[] = [];
  for (const [name, aspects] of Object.entries(results.at(-1)?.containers ?? {})) {
    const state = aspects["socket state"];
    const policy = aspects["socket restart policy"];
    if (state === "running" && (policy === "no" || policy === "on-failure")) {
      after.push(`docker start ${name}`);
    }
    if (state === "exited" && policy !== "no") {
      before.push(`docker update --restart no ${name}`);
      after.push(`docker update --restart ${policy} ${name}`);
    }
  }
  return { before, after };
}

/** Whether a container last ended by a SIGKILL from outside, and has not been stopped since. */
function wasKilled(target: Target, { history, results }: Recording): boolean {
  const name = containerOf(target);
  if (results.at(-1)?.containers[name]?.["socket state"] !== "exited") return false;

  const ran = results.findLastIndex(({ containers }) => containers[name]?.["process"]);
  const [end, ...later] = history.steps.slice(ran + 1);
  const stopsIt = (step: Step): boolean =>
    step.kind === "compose" &&
    ["stop", "kill"].includes(step.command) &&
    containerOf({ ...target, ...step }) === name;
  return end?.kind === "exit" && end.signal === "KILL" && !later.some(stopsIt);
}

/** Starts the killed containers after a reboot. */
export function resumeKilled(step: Step, soFar: Recording): Imitation {
  if (step.kind !== "reboot") return {};
  const killed = targetsOf(soFar.history.projects).filter((target) => wasKilled(target, soFar));
  return { after: killed.map((target) => `docker start ${containerOf(target)}`) };
}

/** Whether a service's mounted configuration was written after its container was created. */
function hasEditedConfig(target: Target, { history, results }: Recording): boolean {
  if (!history.projects[target.project]?.services[target.service]?.config) return false;
  const name = containerOf(target);
  const written = history.steps.findLastIndex(
    (step) => step.kind === "write" && containerOf(step) === name,
  );
  const created = results.findLastIndex(
    ({ containers }) => containers[name]?.["socket ID"] === "new",
  );
  return written > created;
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
