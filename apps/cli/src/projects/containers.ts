import { constants } from "node:os";
import type { Client, UnitInfo, UnitStateInfo } from "@flotilla/client";
import { containerName, runStatus } from "@flotilla/client/internal/status";
import { type DeployedService, deployedServices, replicaOf } from "@flotilla/deploy/internal";
import { readSnapshot, type Snapshot } from "@flotilla/deploy/internal/light";
import { isOneOf } from "@flotilla/internal";
import { getMachine } from "../cluster/find-machine.js";
import { CliError } from "../errors.js";
import { numberOption } from "../options/number-option.js";
import { selectDeployed } from "./deployed.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { loadComposeProject } from "./load-project.js";
import { type Status, statesOf, statusOf } from "./status.js";

/** One container: a replica, a global service on one machine, or a one-off of `run`. */
export interface Container {
  readonly service: string;
  /** Docker Compose's name, such as `shop-web-2`. A global service has one for all machines. */
  readonly name: string;
  readonly unit: UnitInfo;
  readonly state: UnitStateInfo | undefined;
  readonly status: Status;
  readonly isOneOff: boolean;
}

/** The deployed services that a command names. */
export interface Targets {
  readonly project: string;
  readonly snapshot: Snapshot;
  readonly services: readonly DeployedService[];
}

/** Reads the named services, or all. One that the Compose file defines need not be deployed. */
export async function readTargets(
  invocation: Invocation,
  names: readonly string[],
): Promise<Targets> {
  const { context, command, environment } = invocation;
  const project = await projectNameOf(invocation);
  const snapshot = await readSnapshot(context.api);
  const deployed = deployedServices(snapshot.units, project);
  const file = names.every((name) => deployed.has(name))
    ? undefined
    : await loadComposeProject(command, environment, { profiles: ["*"], quiet: true }).catch(
        () => undefined,
      );
  const wanted = names.filter(
    (name) => deployed.has(name) || !Object.hasOwn(file?.services ?? {}, name),
  );
  const isEmpty = names.length > 0 && wanted.length === 0;
  const services = isEmpty ? [] : selectDeployed(snapshot.units, project, [...new Set(wanted)]);
  return { project, snapshot, services };
}

/** Returns the containers of services as a snapshot has them. */
export function containersOf(
  services: readonly DeployedService[],
  { units, states }: Snapshot,
): Container[] {
  const current = new Map(units.map((unit) => [unit.name, unit]));
  return services.flatMap(({ service, instances }) =>
    instances
      .flatMap(({ name }) => current.get(name) ?? [])
      .flatMap((unit) =>
        statesOf(unit, states).map((state) => ({
          service,
          name: containerName({ unit, state: undefined }),
          unit,
          state,
          status: runsOnDemand(unit, state) ? runStatus(state) : statusOf(unit, state),
          isOneOff: false,
        })),
      ),
  );
}

/** Tells whether a folder's socket, path or failure has started a unit that the cluster has only loaded. */
function runsOnDemand(unit: UnitInfo, state: UnitStateInfo | undefined): state is UnitStateInfo {
  const isOnlyLoaded = unit.folder !== undefined && unit.desired === "loaded";
  return isOnlyLoaded && state !== undefined && !state.launched && state.mainPid > 0;
}

/** Returns the containers left by `run` for the named services, or for all services. */
export function oneOffsOf(
  { project, snapshot }: Pick<Targets, "project" | "snapshot">,
  names: readonly string[],
): Container[] {
  return snapshot.units.flatMap((unit): Container | [] => {
    const facts = unit.oneOff;
    if (facts?.command !== "compose" || facts.project !== project) return [];
    const { service } = facts;
    if (names.length > 0 && !names.includes(service)) return [];
    const [state] = statesOf(unit, snapshot.states);
    const name = containerName({ unit, state });
    return { service, name, unit, state, status: statusOf(unit, state), isOneOff: true };
  });
}

/** Returns true for a container that does not run and is not about to. */
export function isStopped({ status }: Pick<Container, "status">): boolean {
  return isOneOf(status, ["stopped", "exited", "completed", "failed"]);
}

/** Returns true for a container whose main process runs. */
export function hasProcess({ state }: Container): boolean {
  return (state?.mainPid ?? 0) > 0;
}

/** Addresses a container's machine in a call. */
export function machineOf({ state }: Container): { readonly machine?: string } {
  return state === undefined ? {} : { machine: state.machine };
}

/** Options that choose among a service's containers. */
export interface ChoiceOptions {
  readonly index?: string;
  readonly machine?: string;
}

/** Returns the containers of a service that `--index` and `--machine` allow, running ones first. */
export async function chooseContainers(
  invocation: Invocation,
  service: string,
  { index, machine }: ChoiceOptions,
): Promise<[Container, ...Container[]]> {
  const { api } = invocation.context;
  const wanted = index === undefined ? undefined : numberOption("--index", index, 1);
  const id = machine === undefined ? undefined : (await getMachine(api, machine)).id;
  const { services, snapshot } = await readTargets(invocation, [service]);
  const [first, ...others] = containersOf(services, snapshot)
    .filter(({ unit }) => wanted === undefined || replicaOf(unit.name) === wanted)
    .filter(({ state }) => id === undefined || state?.machine === id)
    .sort((a, b) => Number(hasProcess(b)) - Number(hasProcess(a)));
  if (first !== undefined) return [first, ...others];
  const which = `${index === undefined ? "" : ` ${index}`}${machine === undefined ? "" : ` on ${machine}`}`;
  throw new CliError(`service ${service} has no container${which}`, {
    code: "not-found",
    hint: "flotilla compose ps -a lists them; flotilla compose create or up adds them",
  });
}

/** Asks a container's machine for its last exit code. Returns undefined if it has not run there. */
export async function exitCodeOf(api: Client, container: Container): Promise<number | undefined> {
  const { unit, state, status } = container;
  if (status === "completed") return 0;
  if (state === undefined) return status === "exited" ? 0 : undefined;
  const reports = await api.status(unit.name).catch(() => []);
  const { exitCode, exitSignal } = reports.find(({ machine }) => machine === state.machine) ?? {};
  // After a reboot, only the container's history has the exit.
  const earlier = isStopped(container) ? state.container?.exitCode : undefined;
  if (exitSignal === undefined) return exitCode ?? earlier;
  return 128 + (constants.signals[exitSignal as NodeJS.Signals] ?? 0);
}
