import type { MachineNode } from "../model/machine-node.js";
import { byName, type UnitNode } from "../model/unit-node.js";
import type { PortClaim } from "../types.js";
import type { Filter } from "./filter.js";

function overlap(a: PortClaim, b: PortClaim): boolean {
  const sharesAddress = a.ip === undefined || b.ip === undefined || a.ip === b.ip;
  return a.protocol === b.protocol && a.first <= b.last && b.first <= a.last && sharesAddress;
}

/** Units that MachineOf= joins may name the same port, as a socket and its service do. */
function areTogether(unit: UnitNode, other: UnitNode): boolean {
  return unit.peers.some((peer) => peer.unit === other || other.peers.includes(peer));
}

/** Returns the first port that both units need, as in `8080/tcp`. */
function sharedPort(unit: UnitNode, other: UnitNode): string | undefined {
  // Stopping a unit frees its ports for one that is started in its place.
  if (unit.desired === "launched" && other.desired !== "launched") return undefined;
  for (const theirs of other.ports) {
    if (theirs.released && unit.desired === "launched") continue;
    const own = unit.ports.find((each) => overlap(each, theirs));
    if (own === undefined) continue;
    return areTogether(unit, other)
      ? undefined
      : `${Math.max(own.first, theirs.first)}/${own.protocol}`;
  }
  return undefined;
}

function usersOf(unit: UnitNode, machine: MachineNode): UnitNode[] {
  return machine.units().filter((other) => sharedPort(unit, other) !== undefined);
}

/** Tells whether no other unit on the machine has one of the unit's ports. */
export function hasFreePorts(unit: UnitNode, machine: MachineNode): boolean {
  return unit.ports.length === 0 || machine.has(unit) || usersOf(unit, machine).length === 0;
}

/**
 * Excludes machines where one of a launched unit's ports is taken. It never evicts a placed unit. A unit
 * that is only loaded needs no port, and merely prefers a machine where it could start.
 */
export const ports: Filter = {
  option: "Ports",
  passes: (unit, machine) => unit.desired !== "launched" || hasFreePorts(unit, machine),
  explain(unit, machine) {
    const user = usersOf(unit, machine).sort(byName)[0]!;
    return `port ${sharedPort(unit, user)} is used by ${user.name}`;
  },
};
