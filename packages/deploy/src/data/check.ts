import type { HostPath } from "@flotilla/compose/convert";
import type { IsEligible } from "./eligibility.js";
import { type DataFacts, type DataGroup, type Home, machineNameOf, machinesOf } from "./groups.js";

/** A reason why a group cannot run, and the way out. */
export interface DataProblem {
  readonly message: string;
  readonly hint: string;
}

/** Returns why no machine could run a group with its volumes, if none could. */
export function problemOf(
  group: DataGroup,
  { machines }: DataFacts,
  isEligible: IsEligible,
): DataProblem | undefined {
  const { services, volumes, homes } = group;
  const names = services.map(({ service }) => service).join(", ");
  const [first] = homes;
  const other = homes.findLast(({ machine }) => machine !== first?.machine);
  if (first !== undefined && other !== undefined) {
    // A volume can be moved, whereas the files of a machine cannot.
    const [stays, moves] = other.volume === undefined ? [other, first] : [first, other];
    return {
      message: `${names} must run on one machine, but ${placeOf(first)} and ${placeOf(other)}`,
      hint:
        moves.volume === undefined
          ? "reduce the replicas, or do not mount a volume in them"
          : `run flotilla volume move ${moves.volume} ${stays.machineName}`,
    };
  }
  const home = machines.find(({ id }) => id === first?.machine);
  const allowed = machines.filter((machine) => isEligible(machine, services));
  if (first !== undefined && home !== undefined && !allowed.includes(home)) {
    const move = `flotilla volume move --force ${first.volume ?? "VOLUME"} ${allowed[0]?.name ?? "MACHINE"}`;
    return {
      message: `${placeOf(first)}, which the placement of ${names} does not allow`,
      hint: `change x-flotilla.machine, x-flotilla.metadata or deploy.placement, or run ${move}`,
    };
  }
  const isEachAllowed = services.every((one) =>
    machines.some((machine) => isEligible(machine, [one])),
  );
  if (first === undefined && allowed.length === 0 && isEachAllowed) {
    return {
      message: `${names} share ${volumes.join(", ")}, but their placement allows no common machine`,
      hint: "change x-flotilla.machine, x-flotilla.metadata or deploy.placement",
    };
  }
  return undefined;
}

/** Returns a warning if containers on several machines mount a path that one of them writes to. */
export function splitPathWarning(
  { path, services, isWritable }: HostPath,
  groups: readonly DataGroup[],
  facts: DataFacts,
  isEligible: IsEligible,
): string | undefined {
  const own = groups.filter((group) =>
    group.services.some((one) => services.includes(one.service)),
  );
  const all = own.flatMap((group) => group.services).filter(({ mode }) => mode !== "global");
  const sharers = all.filter(({ service }) => services.includes(service));
  if (!isWritable || sharers.length === 0) return undefined;
  const used = new Set([
    ...sharers.flatMap(({ service }) => machinesOf(service, facts)),
    ...own.flatMap(({ homes }) => homes.map(({ machine }) => machine)),
  ]);
  const candidates = facts.machines.filter(({ id }) => used.size === 0 || used.has(id));
  const isApart =
    sharers.some(({ onePerMachine, instances }) => onePerMachine && instances.length > 1) ||
    (sharers.length > 1 &&
      candidates.length > 0 &&
      !candidates.some((one) => isEligible(one, all)));
  if (used.size < 2 && !isApart) return undefined;
  const where =
    used.size < 2
      ? "different machines"
      : [...used].map((id) => machineNameOf(id, facts)).join(" and ");
  return `the containers of ${sharers.map(({ service }) => service).join(", ")} run on ${where}, and each machine has its own ${path}; a named volume under volumes is shared`;
}

function placeOf({ volume, service, machineName }: Home): string {
  return volume === undefined
    ? `${service} keeps data on ${machineName}`
    : `volume ${volume} is on ${machineName}`;
}
