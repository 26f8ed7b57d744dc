import { loadUnit, parseUnitFile } from "@flotilla/units";
import { isDockerSocket, readComposeSection } from "@flotilla/units/internal";
import { absolute } from "../mounts/local-paths.js";
import type { ServiceFacts } from "./types.js";

/** The parser needs a name, from which it only takes the unit's type. */
const ANY_POD = "any-pod@.service";

/**
 * Reads the facts of a service from its unit file, and from its pod's if it has one. Use it for a stored
 * file: a converted service has them already.
 *
 * @example
 * ```ts
 * serviceFacts({ unit: "shop-db@.service", content }).standbyVolumes; // ["shop_data"]
 * ```
 */
export function serviceFacts(service: {
  readonly unit: string;
  readonly content: string;
  readonly pod?: { readonly content: string } | undefined;
}): ServiceFacts {
  const file = parseUnitFile(service.content);
  const model = loadUnit(service.unit, file).unit;
  const home = readComposeSection(file)?.home;

  // A pod has the placement and the network of its containers.
  const placed = service.pod ? loadUnit(ANY_POD, parseUnitFile(service.pod.content)).unit : model;
  const network = (placed?.pod ?? placed?.container)?.network;
  const metadataKeys = [...(placed?.fleet.machineMetadata.keys() ?? [])];
  const machineNames = placed?.flotilla.machines ?? [];

  const { volumes = [], binds = [], tmpfs = [], shares = [] } = model?.container ?? {};
  const mounts = [...volumes, ...binds, ...tmpfs, ...shares];
  const policies = model?.flotilla.volumePolicies ?? [];

  return {
    sticky: placed?.flotilla.sticky,
    home: home === "any" ? undefined : home,
    namesMachine: machineNames.length > 0 || metadataKeys.includes("flotilla.machine"),
    hasConstraints: machineNames.length > 0 || metadataKeys.length > 0,
    needsNetwork: network !== "host" && network !== "none",
    mountsDockerSocket: binds.some(({ source }) => isDockerSocket(source)),
    standbyVolumes: policies.filter(({ standby }) => standby).map(({ volume }) => volume),
    mountTargets: mounts.map(({ destination }) => absolute(destination)),
  };
}
