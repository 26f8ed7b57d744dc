import { oneOffOf } from "@flotilla/client";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { requireUpdated } from "../../require-updated.js";
import { hasProcess, isStopped } from "../compose/containers.js";
import { selectDeployed, timerOf } from "../compose/deployed.js";
import { fetchPlan, printWarnings } from "../compose/deployment/plan.js";
import { removePlanned } from "../compose/deployment/remove-planned.js";
import { deploy } from "../compose/deployment/submit.js";
import { destroyAndWait } from "../compose/destroy.js";
import { stopContainers } from "../compose/stop-containers.js";
import { stopTimeoutOf, timeoutOption } from "../compose/timeout-option.js";
import {
  reachOf,
  requireReached,
  requireStopped,
  track,
  warnOfUnconfirmed,
  withoutReport,
} from "../compose/unreachable.js";
import { removeAnonymousVolumes } from "../images/one-off.js";
import { warnOfLocalEdits } from "./local-edits.js";
import { type DockerContainer, findContainer, getContainer, listContainers } from "./names.js";
import { forEach, muted, type Verb } from "./shared.js";
import { restartUnits, startUnits } from "./start-units.js";

type Containers = readonly DockerContainer[];

/** Applies one change to the named containers that `check` accepts, and prints their names. */
async function change(
  context: Context,
  names: readonly string[],
  action: (containers: Containers) => Promise<void>,
  check?: (container: DockerContainer) => void | Promise<void>,
): Promise<void> {
  const all = await listContainers(context.api);
  const isNamed = (one: DockerContainer): boolean =>
    names.some((name) => findContainer([one], name));
  const chosen = new Map<string, DockerContainer>();
  const resolved = forEach(context, names, async (name) => {
    const container = getContainer(all, name);
    // A global unit has one desired state for all machines.
    if (!all.filter(({ unit }) => unit === container.unit).every(isNamed)) {
      const hint = `name all containers of ${container.service}, or use flotilla compose`;
      throw new CliError(`cannot change ${name} alone: its service is global`, { hint });
    }
    await check?.(container);
    chosen.set(name, container);
  });
  await resolved.finally(async () => {
    await action([...new Set(chosen.values())]);
    for (const name of chosen.keys()) await context.output.write(`${name}\n`);
  });
}

/** Nothing would copy the writes of a second run back to the local paths. */
async function refuseCopies({ api }: Context, one: DockerContainer): Promise<void> {
  if (!one.isOneOff || !oneOffOf(await api.unit(one.unit.name))?.hasCopies) return;
  const message = `cannot start ${one.name} again: it has only copies of its local paths`;
  throw new CliError(message, { hint: "remove it, and repeat the run command" });
}

/** `flotilla docker start`. */
export const start: Verb = (invocation, names) => {
  const { context } = invocation;
  return change(
    context,
    names,
    async (containers) => {
      await warnOfLocalEdits(invocation, "start", containers);
      await launch(context, containers, { action: "start" });
    },
    (one) => (hasProcess(one) ? undefined : refuseCopies(context, one)),
  );
};

/** `flotilla docker stop`. */
export const stop: Verb<{ timeout?: string }> = ({ context }, names, { timeout }) =>
  change(context, names, async (containers) => {
    const findUnconfirmed = track(context.api, await reachOf(context.api, containers));
    await stopContainers(context.api, containers, timeoutOption(timeout));
    const unconfirmed = await findUnconfirmed();
    // One that may still run keeps its name and its volumes, so that the stop can be repeated.
    const temporary = containers.filter(
      (one) =>
        one.isTemporary && !unconfirmed.some(({ container }) => container.unit === one.unit.name),
    );
    await removeOneOffs(context, temporary, true);
    requireStopped(unconfirmed);
  });

/** `flotilla docker restart`. */
export const restart: Verb<{ timeout?: string }> = (invocation, names, { timeout }) => {
  const { context } = invocation;
  return change(
    context,
    names,
    async (containers) => {
      await warnOfLocalEdits(invocation, "restart", containers);
      await launch(context, containers, { action: "restart", ...stopTimeoutOf(timeout) });
    },
    (one) => refuseCopies(context, one),
  );
};

/** The planner changes the containers of projects. Those of `docker run` belong to none. */
async function launch(
  context: Context,
  containers: Containers,
  request: { readonly action: "start" | "restart"; readonly stopTimeoutMs?: number },
): Promise<void> {
  for (const project of new Set(containers.flatMap((one) => one.project ?? []))) {
    const own = containers.filter((one) => one.project === project);
    const selected = { ...request, units: own.map(({ unit }) => unit.name), scope: {} };
    const plan = await fetchPlan(context, project, selected);
    if (request.action === "restart") {
      const findMissed = track(context.api, withoutReport(plan.reaches));
      requireReached("restart", await findMissed());
    }
    await deploy(muted(context), project, selected);
  }
  const others = containers.filter(({ project }) => project === undefined);
  if (request.action === "start") await startUnits(context, others);
  else await restartUnits(context, others, request.stopTimeoutMs);
}

/** `flotilla docker rm`. It never deletes named volumes or the data of bind mounts. */
export const rm: Verb<{ force?: boolean; volumes?: boolean }> = async (
  { context },
  given,
  options,
) => {
  const { force = false, volumes = false } = options;
  const [known, units] = await Promise.all([listContainers(context.api), context.api.units()]);
  const names = given.filter((name) => !force || findContainer(known, name));
  function check(one: DockerContainer): void {
    const { name, project, service, isOneOff, status } = one;
    const [deployed] = project && !isOneOff ? selectDeployed(units, project, [service]) : [];
    if (deployed && timerOf(deployed)?.desired === "launched") {
      const hint = `flotilla compose -p ${project} rm -s ${service} removes it with its schedule`;
      throw new CliError(`cannot remove container ${name}: it runs on a schedule`, { hint });
    }
    // The cluster refuses this too, but only after the stop.
    const mate = known.find(
      (other) =>
        one.unit.pod !== undefined &&
        other.unit.pod === one.unit.pod &&
        !names.some((each) => findContainer([other], each)),
    );
    if (mate !== undefined) {
      const message = `cannot remove container ${name} alone: it shares a pod with ${mate.name}`;
      throw new CliError(message, { hint: "name all containers of the pod" });
    }
    if (force || isStopped(one)) return;
    const message = `cannot remove container ${name}: it is ${hasProcess(one) ? "running" : status}`;
    throw new CliError(message, { hint: "stop it first, or add --force" });
  }
  async function remove(containers: Containers): Promise<void> {
    // A refusal must come before the stop.
    if (containers.some(({ unit }) => unit.compose))
      await requireUpdated(context.api, "remove the containers of a project");
    const running = containers.filter((one) => !isStopped(one));
    const findUnconfirmed = track(context.api, await reachOf(context.api, containers));
    await stopContainers(context.api, running, 0);
    const oneOffs = containers.filter(({ isOneOff }) => isOneOff);
    await removeOneOffs(context, oneOffs, volumes);
    await removeReplicas(context, containers, volumes);
    warnOfUnconfirmed(context, await findUnconfirmed());
  }
  await change(context, names, remove, check);
};

/** Destroys containers that belong to no service. */
export async function removeOneOffs(
  { api }: Context,
  all: Containers,
  volumes: boolean,
): Promise<void> {
  const units = all.map(({ unit }) => unit.name);
  await destroyAndWait(api, units);
  if (volumes && units.length > 0) await removeAnonymousVolumes(api, units);
}

async function removeReplicas(context: Context, all: Containers, volumes: boolean): Promise<void> {
  const left = new Set(all.flatMap(({ unit }) => (unit.compose ? unit.name : [])));
  for (const project of new Set(all.flatMap(({ unit }) => unit.compose?.project ?? []))) {
    const request = { action: "rm", units: [...left], volumes } as const;
    const plan = await fetchPlan(context, project, request);
    printWarnings(muted(context), plan);
    if (plan.containers.length > 0) await removePlanned(context, project, request, plan);
    for (const { unit } of plan.containers) left.delete(unit);
  }
  const hint = "also name the containers that need it";
  if (left.size > 0) throw new CliError(`cannot remove ${[...left].join(", ")}`, { hint });
}
