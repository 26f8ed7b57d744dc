import type { Consequence } from "@flotilla/client";
import { missedRequests, unconfirmedStops } from "@flotilla/client/internal";
import { type ContainerChange, refusalOf } from "@flotilla/client/internal/docker";
import type { Context } from "../../command-context.js";
import {
  type DockerContainer,
  findContainer,
  getContainer,
  listContainers,
} from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { removeAnonymousVolumes } from "../../one-off/one-off.js";
import { lifecycleOf } from "../../projects/cluster-lifecycle.js";
import { hasProcess, isStopped } from "../../projects/containers.js";
import { selectDeployed, timerOf } from "../../projects/deployed.js";
import { fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { removePlanned } from "../../projects/deployment/remove-planned.js";
import { destroyAndWait } from "../../projects/destroy.js";
import { muted } from "../../projects/muted.js";
import { stopTimeoutOf } from "../../projects/timeout-option.js";
import { failIfUndone, reachOf } from "../../projects/undone.js";
import { warnOfLocalEdits } from "./local-edits.js";
import { forEach, type Verb } from "./verb.js";

type Containers = readonly DockerContainer[];

/** Applies one change to the named containers that `check` accepts, and prints their names. */
async function change(
  context: Context,
  names: readonly string[],
  action: ContainerChange["action"],
  apply: (containers: Containers) => Promise<void>,
  check?: (container: DockerContainer) => void | Promise<void>,
): Promise<void> {
  const all = await listContainers(context.api);
  const isNamed = (one: DockerContainer): boolean =>
    names.some((name) => findContainer([one], name));
  const chosen = new Map<string, DockerContainer>();
  const resolved = forEach(context, names, async (name) => {
    const container = getContainer(all, name);
    const isWholeUnit = all.filter(({ unit }) => unit === container.unit).every(isNamed);
    const refusal = refusalOf(action, container, isWholeUnit);
    if (refusal) throw new CliError(refusal.message, { hint: refusal.hint });
    await check?.(container);
    chosen.set(name, container);
  });
  await resolved.finally(async () => {
    await apply([...new Set(chosen.values())]);
    for (const name of chosen.keys()) await context.output.write(`${name}\n`);
  });
}

/** `flotilla docker start`. */
export const start: Verb = (invocation, names) =>
  change(invocation.context, names, "start", async (containers) => {
    await warnOfLocalEdits(invocation, "start", containers);
    await lifecycleOf(invocation.context).change(containers, { action: "start" });
  });

/** `flotilla docker stop`. */
export const stop: Verb<{ timeout?: string }> = ({ context }, names, { timeout }) =>
  change(context, names, "stop", async (containers) => {
    const reaches = reachOf(containers);
    await lifecycleOf(context).change(containers, { action: "stop", ...stopTimeoutOf(timeout) });
    const down = await context.api.downMachines();
    const unconfirmed = reaches.filter((each) => unconfirmedStops([each], down).length > 0);
    // One that may still run keeps its name and its volumes, so that the stop can be repeated.
    const temporary = containers.filter(
      (one) => one.isTemporary && !unconfirmed.some(({ unit }) => unit === one.unit.name),
    );
    await removeOneOffs(context, temporary, true);
    failIfUndone(context, unconfirmedStops(unconfirmed, down));
  });

/** `flotilla docker restart`. */
export const restart: Verb<{ timeout?: string }> = (invocation, names, { timeout }) => {
  const { context } = invocation;
  return change(context, names, "restart", async (containers) => {
    await warnOfLocalEdits(invocation, "restart", containers);

    // A restart would begin with a stop, which the cluster stores for a machine that is down.
    const reaches = reachOf(containers);
    const down = await context.api.downMachines();
    const missed = reaches.filter((each) => missedRequests("restart", [each], down).length > 0);
    const reachable = containers.filter(({ name }) => !missed.some((each) => each.name === name));
    await lifecycleOf(context).change(reachable, { action: "restart", ...stopTimeoutOf(timeout) });
    failIfUndone(context, missedRequests("restart", missed, down));
  });
};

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
    const { name, project, service, isOneOff, status, unit } = one;
    // A stopped one may be the job of a timer, or the unit that the others of its group follow.
    if (unit.folder !== undefined) {
      const message = `cannot remove container ${name}: it is a unit of the folder ${unit.folder}`;
      const hint = `delete its file and deploy the folder, or run flotilla destroy ${unit.pod ?? unit.name}`;
      throw new CliError(message, { hint });
    }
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
    const running = containers.filter((one) => !isStopped(one));
    const reaches = reachOf(containers);
    await lifecycleOf(context).change(running, { action: "stop", stopTimeoutMs: 0 });
    const oneOffs = containers.filter(({ isOneOff }) => isOneOff);
    await removeOneOffs(context, oneOffs, volumes);
    const undone = await removeReplicas(context, containers, volumes);
    const down = await context.api.downMachines();
    failIfUndone(context, [...undone, ...unconfirmedStops(reaches, down)]);
  }
  await change(context, names, "stop", remove, check);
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

/** Removes the containers of services, and returns the work that is left undone. */
async function removeReplicas(
  context: Context,
  all: Containers,
  volumes: boolean,
): Promise<Consequence[]> {
  const undone: Consequence[] = [];
  const left = new Set(all.flatMap(({ unit }) => (unit.compose ? unit.name : [])));
  for (const project of new Set(all.flatMap(({ unit }) => unit.compose?.project ?? []))) {
    const request = { action: "rm", units: [...left], volumes } as const;
    const plan = await fetchPlan(context, project, request);
    printWarnings(muted(context), plan);
    if (plan.containers.length === 0) undone.push(...(plan.undone ?? []));
    else undone.push(...(await removePlanned(context, project, request, plan)));
    for (const { unit } of plan.containers) left.delete(unit);
  }
  if (left.size === 0 || undone.some(({ code }) => code === "not-removed")) return undone;
  const hint = "also name the containers that need it";
  throw new CliError(`cannot remove ${[...left].join(", ")}`, { hint });
}
