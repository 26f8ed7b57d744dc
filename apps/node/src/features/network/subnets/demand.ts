import type { UnitModel } from "@flotilla/units";
import type { Attachment, NetworkView } from "../attachments.js";
import { leaseKey, type PooledNetwork } from "./pins.js";
import type { AddressDemand, Want } from "./plan-addresses.js";

/** A stored unit with networks that have a subnet. */
export interface PooledUnit {
  readonly model: UnitModel;
  readonly networks: readonly PooledNetwork[];
  readonly isLaunched: boolean;
  readonly isFinished: boolean;
}

/** Returns what units, by name, and running containers need of the subnets. */
export function addressDemand(
  { records }: NetworkView,
  units: ReadonlyMap<string, PooledUnit>,
  attachments: readonly Attachment[],
): AddressDemand {
  const all = [...units.values()];
  const wantsOf = ({ model, networks }: PooledUnit): Want[] => {
    const machines = model.fleet.global ? [...records.subnet.keys()] : [""];
    const kept = records.keptIdentity.get(model.name.name)?.value.addresses ?? {};
    return machines.flatMap((machine) =>
      networks.map(({ name, pool, ip }) => ({
        key: leaseKey(name, model, machine),
        pool,
        ip,
        preferred: Object.hasOwn(kept, name) ? kept[name] : undefined,
      })),
    );
  };

  // A finished container keeps its address for a restart, until another container names that address.
  const launched = all.filter((unit) => unit.isLaunched);
  const needed = launched.filter((unit) => !unit.isFinished).flatMap(wantsOf);
  const spare = launched.filter((unit) => unit.isFinished).flatMap(wantsOf);
  const named = new Set(needed.map(({ ip }) => ip));
  const wants = [...needed, ...spare.filter(({ ip }) => ip === undefined || !named.has(ip))];

  const held = attachments.flatMap(({ unit, machine, networks }) => {
    const model = units.get(unit)?.model;
    return networks.flatMap(({ name, own }) =>
      own ? [[own.address, model ? leaseKey(name, model, machine) : unit] as const] : [],
    );
  });
  const avoided = [
    ...[...records.networkPeer.values()].flatMap(({ value }) => value.addresses),
    ...all.flatMap(({ networks }) => networks.flatMap(({ ip }) => ip ?? [])),
  ];
  const spared = [...records.keptIdentity.values()].flatMap(({ value }) =>
    Object.values(value.addresses),
  );
  return { wants, held: new Map(held), avoided, spared };
}
