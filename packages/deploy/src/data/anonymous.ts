import { posix } from "node:path";
import type { ConvertedService } from "@flotilla/compose/convert";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { type DataGroup, volumesOf } from "./groups.js";

/** Containers keep sockets and scratch files in volumes at these paths. */
const TEMPORARY = /^(?:\/var)?\/(?:run|tmp)(?:\/|$)/;

/** Tells whether a service fails over without its anonymous volumes, and has not accepted that. */
export function mayLeaveData(service: ConvertedService, { services }: DataGroup): boolean {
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
  } = loadUnit(unit, parseUnitFile(content)).unit?.container ?? {};
  const normal = (path: string): string => posix.resolve("/", path);
  const taken = new Set(
    [...volumes, ...binds, ...tmpfs, ...shares].map((one) => normal(one.destination)),
  );
  return [
    ...volumes.flatMap(({ name, destination }) => (name === undefined ? normal(destination) : [])),
    ...imageVolumes.map(normal).filter((path) => !taken.has(path)),
  ].filter((path) => !TEMPORARY.test(path));
}

/** Returns the warning about a service's anonymous volumes, if it has any. */
export function anonymousWarning(
  converted: ConvertedService,
  imageVolumes: readonly string[],
): string | undefined {
  const { service } = converted;
  const paths = anonymousPaths(converted, imageVolumes);
  if (paths.length === 0) return undefined;
  return [
    `${service} keeps ${paths.join(", ")} in an anonymous volume, which a failover leaves behind`,
    `mount a named volume there in services.${service}.volumes, or set x-flotilla.sticky: true to wait for the machine, or false to accept this`,
  ].join("; ");
}
