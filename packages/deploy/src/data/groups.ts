import type { MachineInfo, UnitInfo, UnitStateInfo, VolumeInfo } from "@flotilla/client";
import type { ConvertedService, ServiceFacts } from "@flotilla/compose/convert";
import { serviceFacts } from "@flotilla/compose/internal";

/** The facts about the cluster that say where a project's data is. */
export interface DataFacts {
  readonly project: string;
  readonly machines: readonly MachineInfo[];
  readonly volumes: readonly VolumeInfo[];
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
  /** The deployed files, by unit name. */
  readonly deployed: ReadonlyMap<string, string>;
}

/** A machine that has data of a group. */
export interface Home {
  readonly machine: string;
  readonly machineName: string;
  /** The volume that is there, or else the service that stays there. */
  readonly volume?: string;
  readonly service?: string;
}

/** The parts of a service that decide where its data can be. */
export interface DataUser
  extends Pick<
    ConvertedService,
    "service" | "unit" | "instances" | "volumes" | "externals" | "files"
  > {
  readonly facts: Pick<ServiceFacts, "sticky" | "standbyVolumes">;
  readonly pod?: { readonly unit: string };
  /** Services with the same value run on one machine. The default is the unit of its pod, or its own. */
  readonly group?: string;
}

/** Services that must run on one machine, because they share volumes or a pod. */
export interface DataGroup<Service extends DataUser = ConvertedService> {
  readonly services: readonly Service[];
  readonly volumes: readonly string[];
  /** The machines that the group is tied to. More than one means that it cannot run. */
  readonly homes: readonly Home[];
  /** The machines where its services run now. Those with their anonymous volumes come first. */
  readonly current: readonly string[];
  /** The machine where it runs with anonymous volumes, which a move would leave behind. */
  readonly anonymousHome: string | undefined;
}

/** Tells whether a copy of a volume is the one that units use. */
export function isInEffect({ state }: VolumeInfo): boolean {
  return state !== "orphaned" && state !== "deleting";
}

/** Tells whether a copy of a volume is on its machine's disk, and is to stay. */
export function hasData({ state }: VolumeInfo): boolean {
  return state !== "pending" && state !== "deleting";
}

/** Returns the named volumes of a service, including external ones. */
export function volumesOf({ volumes, externals }: DataUser): string[] {
  return [...volumes, ...externals.flatMap(({ kind, name }) => (kind === "volume" ? name : []))];
}

/** Divides services into groups. */
export function dataGroups<Service extends DataUser>(
  services: readonly Service[],
  facts: DataFacts,
): DataGroup<Service>[] {
  const tiesOf = (one: Service): string[] => [
    ...volumesOf(one),
    one.group ?? one.pod?.unit ?? one.unit,
  ];
  const users = new Map<string, Service[]>();
  for (const service of services) {
    for (const tie of tiesOf(service))
      if (!users.get(tie)?.push(service)) users.set(tie, [service]);
  }
  const groups: DataGroup<Service>[] = [];
  const left = new Set(services);
  for (const first of left) {
    const members = new Set([first]);
    for (const member of members) {
      left.delete(member);
      for (const tie of tiesOf(member)) {
        for (const other of users.get(tie) ?? []) members.add(other);
        users.delete(tie);
      }
    }
    groups.push(describe([...members], facts));
  }
  return groups;
}

/** Returns the IDs of the machines that have a service's containers. */
export function machinesOf(
  service: string,
  { project, units, states }: Pick<DataFacts, "project" | "units" | "states">,
): string[] {
  const own = units.filter(
    ({ compose }) => compose?.project === project && compose.service === service,
  );
  // A schedule's timer has no container. Its state names the leader.
  const names = new Set(own.map(({ name }) => name).filter((name) => !name.endsWith(".timer")));
  return [...new Set(states.filter(({ name }) => names.has(name)).map(({ machine }) => machine))];
}

/** Returns a machine's name, or the start of its ID if it is down. */
export function machineNameOf(id: string, { machines }: Pick<DataFacts, "machines">): string {
  return machines.find((one) => one.id === id)?.name ?? id.slice(0, 8);
}

function describe<Service extends DataUser>(
  services: readonly Service[],
  facts: DataFacts,
): DataGroup<Service> {
  const volumes = [...new Set(services.flatMap(volumesOf))];
  const copies = facts.volumes.filter((one) => isInEffect(one) && one.machine !== "");
  const homes: Home[] = copies
    .filter(({ name }) => volumes.includes(name))
    .map(({ name, machine, machineName }) => ({ machine, machineName, volume: name }));
  const current: string[] = [];
  let anonymousHome: string | undefined;
  for (const converted of services) {
    const { service, instances } = converted;
    const machines = machinesOf(service, facts);
    const isSticky = converted.facts.sticky === true && isDeployedSticky(converted, facts);
    for (const machine of isSticky ? machines : []) {
      homes.push({ machine, machineName: machineNameOf(machine, facts), service });
    }
    current.push(...machines);
    anonymousHome ??= copies.find(
      ({ anonymous, units, machine }) =>
        anonymous && machines.includes(machine) && instances.includes(units[0] ?? ""),
    )?.machine;
  }
  if (anonymousHome !== undefined) current.unshift(anonymousHome);
  return { services, volumes, homes, current, anonymousHome };
}

function isDeployedSticky(service: DataUser, { deployed }: DataFacts): boolean {
  const unit = service.pod?.unit ?? service.unit;
  const content = deployed.get(unit);
  return content !== undefined && serviceFacts({ unit, content }).sticky === true;
}
