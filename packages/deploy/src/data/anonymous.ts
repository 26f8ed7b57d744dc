import { posix } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { shellWord } from "@flotilla/internal";
import { modelOf } from "../project/definitions.js";
import type { DataProblem } from "./check.js";
import type { IsEligible } from "./eligibility.js";
import { type DataFacts, type DataGroup, isInEffect, volumesOf } from "./groups.js";

/** Containers keep sockets and scratch files in volumes at these paths. */
const TEMPORARY = /^(?:\/var)?\/(?:run|tmp)(?:\/|$)/;

/** Tells whether a service would fail over if it had no anonymous volume, and has not set `sticky`. */
export function mayFailOver(service: ConvertedService, { services }: DataGroup): boolean {
  const { mode, facts } = service;
  const staysPut =
    services.some((one) => volumesOf(one).length > 0) ||
    facts.sticky !== undefined ||
    facts.namesMachine;
  return mode === "replicated" && !staysPut;
}

/** Lists the paths of a service's anonymous volumes, including those of its image's VOLUME. */
export function anonymousPaths(
  { unit, content }: ConvertedService,
  imageVolumes: readonly string[],
): string[] {
  const {
    volumes = [],
    binds = [],
    tmpfs = [],
    shares = [],
  } = modelOf({ unit, content })?.container ?? {};
  const normal = (path: string): string => posix.resolve("/", path);
  const taken = new Set(
    [...volumes, ...binds, ...tmpfs, ...shares].map((one) => normal(one.destination)),
  );
  return [
    ...volumes.flatMap(({ name, destination }) => (name === undefined ? normal(destination) : [])),
    ...imageVolumes.map(normal).filter((path) => !taken.has(path)),
  ].filter((path) => !TEMPORARY.test(path));
}

/** Returns the anonymous volumes of a service's containers that may hold lasting data. */
export function anonymousVolumes(
  { instances }: ConvertedService,
  { volumes }: DataFacts,
): VolumeInfo[] {
  return volumes
    .filter((one) => one.anonymous && isInEffect(one) && instances.includes(one.units[0] ?? ""))
    .filter(({ destination = "" }) => !TEMPORARY.test(destination));
}

/** Says that new anonymous volumes tie a service to its machine. It is silent once they exist. */
export function newTieNote(
  converted: ConvertedService,
  imageVolumes: readonly string[],
  facts: DataFacts,
): string | undefined {
  const { service } = converted;
  const paths = anonymousPaths(converted, imageVolumes);
  if (paths.length === 0 || anonymousVolumes(converted, facts).length > 0) return undefined;
  return [
    `${service} keeps ${paths.join(", ")} in an anonymous volume, so it waits for its machine if that is down`,
    `if the data is only a cache, set services.${service}.x-flotilla.sticky: false to let it fail over`,
  ].join("; ");
}

/** Returns why a deployed container could not reach its anonymous volumes with a service's new placement. */
export function placementProblem(
  converted: ConvertedService,
  facts: DataFacts,
  isEligible: IsEligible,
): DataProblem | undefined {
  const { service } = converted;
  const allowed = facts.machines.filter((machine) => isEligible(machine, [converted]));
  const byUnit = Map.groupBy(anonymousVolumes(converted, facts), ({ units }) => units[0] ?? "");
  for (const [unit, copies] of byUnit) {
    const running = facts.states.find(({ name }) => name === unit)?.machine;
    // A volume on an allowed machine may be the one that `volume move` has put there.
    const isReachable = copies.some(({ machine }) => allowed.some(({ id }) => id === machine));
    const home = copies.find(({ machine }) => machine === running);
    if (home === undefined || isReachable || allowed[0] === undefined) continue;
    return {
      message: `${service} keeps ${home.destination} in an anonymous volume on ${home.machineName}, which its placement does not allow`,
      hint: `run flotilla volume move --unit --force ${shellWord(unit)} ${allowed[0].name} first, or set x-flotilla.sticky: false to leave the data behind`,
    };
  }
  return undefined;
}
