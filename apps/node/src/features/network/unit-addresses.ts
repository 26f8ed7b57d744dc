// A container's own address changes at each start, and clients such as nginx look a name up only once. So a
// folder's container or pod has a service address for its unit, and its names resolve to that. Only the
// leader's record says so. A container that runs already therefore gets one without a restart.

import { isValidUnitName, parseUnitName } from "@flotilla/units";
import { attachmentOf, containerHostName } from "@flotilla/units/internal";
import { podmanName } from "../../state/units/podman-name.js";
import type { ParsedUnit } from "../../state/units/unit-models.js";
import type { NetworkView } from "./attachments.js";
import type { NetworkRecords } from "./network-records.js";
import { pooledNetworks } from "./subnets/pins.js";

/** No alias has a colon, so no other container can become a backend of a unit's address. */
const PREFIX = "unit:";

/** Returns the key of a unit's `serviceAddress` record on one network. */
export function unitAddressKey(network: string, unit: string): string {
  return `${network}/${PREFIX}${unit}`;
}

/** Tells whether the key of a `serviceAddress` record is that of a unit, and not of an alias. */
export function isUnitAddressKey(key: string): boolean {
  return key.includes(`/${PREFIX}`);
}

/** Returns a unit's lasting address on a network. Most units have none. */
export function unitAddress({ name, addresses }: NetworkRecords, unit: string): string | undefined {
  return addresses.get(unitAddressKey(name, unit))?.value.address;
}

/** Returns the keys of the addresses that a unit needs. */
export function wantedUnitAddresses({ model, folder }: ParsedUnit, content: string): string[] {
  // The name of a global unit may stand for one machine's container, as with `HostName=%H`.
  if (!folder || model === undefined || model.fleet.global) return [];
  const unit = model.name.name;
  if (unit.includes("@.")) return [];

  // An address in a network's own subnet lasts already.
  const pooled = pooledNetworks(model, content).map(({ name }) => name);
  return (attachmentOf(model)?.networks ?? [])
    .filter(({ name }) => !pooled.includes(name) && !name.includes("%"))
    .map(({ name }) => unitAddressKey(name, unit));
}

/** Returns the names that follow from a unit's own, in lower case: `web` and `systemd-web` for `web.service`. */
export function derivedNames(unit: string): string[] {
  if (!isValidUnitName(unit)) return [];
  // As in Docker, a host name does not replace this one.
  const defaultName = containerHostName(parseUnitName(unit.replace("-pod@", "@")), {});
  const ofQuadlet = podmanName(unit, { isPod: true }) ?? [];
  return [defaultName, ofQuadlet].flat().map((name) => name.toLowerCase());
}

/** Returns the name that a container had before its move from Docker, such as `shop_web_1`. */
export function keptName({ records }: NetworkView, unit: string): string[] {
  const name = records.keptIdentity.get(unit)?.value.name;
  return name === undefined ? [] : [name.toLowerCase()];
}

/** Returns the names of a container or pod that are known before a machine runs it. */
export function declaredNames({ model }: ParsedUnit): string[] {
  if (model === undefined) return [];
  const names = [...(attachmentOf(model)?.instanceNames ?? []), ...derivedNames(model.name.name)];
  return [...new Set(names)].filter((name) => !name.includes("%"));
}
