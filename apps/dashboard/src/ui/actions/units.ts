import type { Acceptance, DesiredState } from "@flotilla/client";
import { composeServiceOf } from "@flotilla/client/internal/status";
import { call, ifNotFound } from "../api/http.js";
import { units as allUnits, nameOf, standsForService } from "../state/cluster.js";
import { awaitsTrigger, isTemplate, type Unit } from "../state/model.js";
import type { Action } from "./action.js";
import { isScheduled, projectActions } from "./deployments.js";

const INSTANCES_MAX = 1_000;
const POLL_MS = 500;

async function inTurn<T>(items: readonly T[], run: (item: T) => Promise<unknown>): Promise<void> {
  for (const item of items) await run(item);
}

function desire(names: readonly string[], desired: DesiredState): Action["prepare"] {
  return async () => ({
    plan: { units: names.map((name) => ({ name, desired })) },
    apply: (acceptance) =>
      inTurn(names, (name) =>
        call("PUT /flotilla/v1/units/:name", {
          parameters: { name },
          body: { desired },
          acceptance,
        }),
      ),
  });
}

/** Start, restart and stop of a whole project. A service that waits for its trigger is no reason to offer Start. */
export function wholeProjectActions(project: string, members: readonly Unit[]): Action[] {
  return projectActions(
    project,
    members.filter((unit) => !awaitsTrigger(unit, members)),
  );
}

/**
 * Start, restart and stop of the unit or template `name`. `unit` is that, or one of its `instances`.
 * A Compose service starts and stops as a whole, and so does each part of a scheduled job.
 */
export function unitActions(name: string, unit: Unit, instances: readonly Unit[]): Action[] {
  const { text } = nameOf(name);
  const own = composeServiceOf(unit);
  if (own === undefined) return lifecycleActions(text, instances);
  const { project, service } = own;
  const members = (allUnits.value ?? []).filter(
    ({ compose, name }) =>
      compose?.project === project && compose.service === service && !isTemplate(name),
  );
  const isWhole = standsForService(name, service) || isScheduled(unit, members);
  return isWhole ? projectActions(project, members, service) : lifecycleActions(text, instances);
}

/** Start, restart and stop, as far as they apply to the units. */
export function lifecycleActions(subject: string, units: readonly Unit[]): Action[] {
  const stopped = units.filter(({ desired }) => desired !== "launched").map(({ name }) => name);
  const launched = units.filter((unit) => unit.desired === "launched" && !unit.finished);
  const started = launched.map(({ name }) => name);
  // A pod restarts its containers, and a timer has no process.
  const placed = launched.filter(
    ({ name, pod, states }) =>
      states.length > 0 && !name.endsWith(".timer") && !started.includes(pod ?? ""),
  );
  const common = { subject, role: "deploy" } as const;
  const start: Action = {
    ...common,
    verb: "Start",
    explanation: "Everything that is stopped is started.",
    prepare: desire(stopped, "launched"),
  };
  const restart: Action = {
    ...common,
    verb: "Restart",
    explanation:
      "Instances are restarted one after the other. Each must be healthy before the next is stopped.",
    isDisruptive: true,
    prepare: async () => ({
      plan: { restart: placed.map(({ name }) => name) },
      apply: (acceptance) => restartAll(placed, acceptance),
    }),
  };
  const stop: Action = {
    ...common,
    verb: "Stop",
    explanation: "It stops, and keeps its data.",
    isDisruptive: true,
    prepare: desire(started, "loaded"),
  };
  return [
    ...(stopped.length > 0 ? [start] : []),
    ...(placed.length > 0 ? [restart] : []),
    ...(started.length > 0 ? [stop] : []),
  ];
}

/** The cluster carries out each template's restart, even if the page is closed meanwhile. */
async function restartAll(units: readonly Unit[], acceptance: Acceptance): Promise<void> {
  const groupOf = ({ template, name }: Unit): string => template ?? name;
  const restarts = [...new Set(units.map(groupOf))].map((name) => {
    const own = units.filter((unit) => groupOf(unit) === name);
    const [only, ...others] = own.flatMap(({ states }) => states);
    if (only !== undefined && others.length === 0) return restartUnit(only.name, acceptance);
    return restartInTurn(
      name,
      own.map((unit) => unit.name),
      acceptance,
    );
  });
  await Promise.all(restarts);
}

async function restartInTurn(
  name: string,
  units: readonly string[],
  acceptance: Acceptance,
): Promise<void> {
  const parameters = { name };
  let info = await call("PUT /flotilla/v1/restarts/:name", {
    parameters,
    body: { units },
    acceptance,
  });
  while (info.phase === "running") {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    info = await call("GET /flotilla/v1/restarts/:name", { parameters });
  }
  if (info.phase === "failed") throw new Error(`The restart was stopped: ${info.reason}.`);
}

async function restartUnit(name: string, acceptance: Acceptance): Promise<void> {
  const { result } = await call("POST /flotilla/v1/units/:name/restart", {
    parameters: { name },
    acceptance,
    // The unit's own timeouts apply.
    timeoutMs: 200_000,
  });
  if (result !== "done") throw new Error(`Restarting ${nameOf(name).text} ended with "${result}".`);
}

/** As `flotilla scale`: instances 1 to the amount run, and none with a higher number remains. */
export function scaleAction(template: string, instances: readonly Unit[]): Action {
  const numberOf = (name: string): number => Number(/@(\d+)\.[a-z]+$/.exec(name)?.[1] ?? 0);
  const known = new Set(instances.map(({ name }) => name));
  return {
    verb: "Scale",
    subject: nameOf(template).text,
    role: "deploy",
    explanation: "Missing instances are started, and those with a higher number are removed.",
    amount: {
      label: nameOf(template).project ? "Replicas" : "Instances",
      initial: instances.filter(({ name }) => numberOf(name) > 0).length,
      max: Math.max(INSTANCES_MAX, instances.length),
    },
    async prepare(count) {
      const parameters = { name: template };
      const [content, { start, remove, consequences }] = await Promise.all([
        contentOf(template, instances),
        call("GET /flotilla/v1/units/:name/scale", { parameters, query: { count } }),
      ]);
      const units = start.map((name) => ({
        name,
        desired: "launched" as const,
        ...(!known.has(name) && { content }),
      }));
      return {
        plan: { units, destroy: remove },
        consequences,
        async apply(acceptance) {
          // Without its template, a group that is scaled to zero would lose its unit file.
          const body = { count, keepTemplate: true, ...acceptance };
          await call("PUT /flotilla/v1/units/:name/scale", { parameters, body });
        },
      };
    },
  };
}

async function findContent(name: string): Promise<string | undefined> {
  return (await call("GET /flotilla/v1/units/:name", { parameters: { name } }).catch(ifNotFound))
    ?.content;
}

/** The file of a unit or template. A template that was never submitted has that of an instance. */
export async function contentOf(name: string, instances: readonly Unit[]): Promise<string> {
  const [first] = instances;
  const content = (await findContent(name)) ?? (first && (await findContent(first.name)));
  if (content === undefined) throw new Error(`${nameOf(name).text} no longer exists.`);
  return content;
}
