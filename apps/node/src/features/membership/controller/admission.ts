import type { JoinRole, MachineRole } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { hostsOf, type MachineAddresses } from "../../../pki/protocol.js";
import {
  type MemberRecord,
  type Members,
  managersOf,
} from "../../../state/membership/member-table.js";
import { wantedVoters } from "./next-change.js";
import type { Seat } from "./seats.js";

/** More voters only make every write slower. */
export const MANAGERS_MAX = 7;
const DEFAULT_MANAGERS = 3;
/** A manager that has not started this long after it joined no longer counts towards the three. */
const STARTING_MS = 60_000;
const NAME_LENGTH_MAX = 64;

/** Returns the role of a machine that joins with a token. */
export function roleForToken(
  granted: JoinRole,
  cluster: { readonly members: Members; readonly seats: readonly Seat[]; readonly now: number },
): MachineRole {
  if (granted !== "auto") return granted;
  const { members, seats, now } = cluster;
  const managers = managersOf(members);
  const counted = managers.filter(
    ([id, { joinedAt }]) =>
      // An external etcd has no seats, and every manager counts.
      seats.length === 0 ||
      now - joinedAt < STARTING_MS ||
      seats.some((seat) => seat.started && seat.machine?.id === id),
  );
  return counted.length < DEFAULT_MANAGERS && managers.length < MANAGERS_MAX ? "manager" : "worker";
}

/** Throws `unauthenticated` if the single-use token of a pool's machine has been used. */
export function checkTokenUnused(members: Members, poolMachine: string | undefined): void {
  if (poolMachine === undefined) return;
  if (![...members.values()].some((each) => each.poolMachine === poolMachine)) return;
  throw new NodeError("unauthenticated", `the join token was already used by ${poolMachine}`, {
    hint: "create a new one on a manager: flotilla machine token",
  });
}

/** Throws `membership-conflict` if an ID begins like another. DNS records are keyed by that part. */
export function checkMachineId(members: Members, id: string): void {
  const prefix = id.slice(0, 8);
  const [, other] =
    [...members].find(([each, { removed }]) => !removed && each.startsWith(prefix)) ?? [];
  if (other === undefined) return;
  throw conflict(
    `machine ID ${id} begins like that of ${other.name}`,
    "move this data directory aside (it may hold volumes) and join again",
  );
}

/** Returns a name that no other machine has. Throws `membership-conflict` unless `mayRename`. */
export function uniqueName(members: Members, name: string, mayRename: boolean): string {
  const taken = new Set([...members.values()].flatMap((each) => (each.removed ? [] : [each.name])));
  if (!taken.has(name)) return name;
  if (!mayRename) {
    throw conflict(
      `the cluster already has a machine named ${name}`,
      `give another --name, or run \`flotilla machine remove ${name}\` if that machine is gone`,
    );
  }
  for (let number = 2; ; number++) {
    const suffix = `-${number}`;
    const candidate = name.slice(0, NAME_LENGTH_MAX - suffix.length) + suffix;
    if (!taken.has(candidate)) return candidate;
  }
}

/**
 * Throws `membership-conflict` if another machine has these addresses. A certificate lets its holder
 * serve the hosts in it, so machines may share a host only if the request came from there.
 */
export function checkAddresses(
  members: Members,
  id: string,
  addresses: MachineAddresses,
  isSource: (host: string) => boolean,
): void {
  const unproven = hostsOf(addresses).filter((host) => !isSource(host));
  for (const [otherId, other] of members) {
    if (otherId === id || other.removed) continue;
    const shared = unproven.find((host) => hostsOf(other).includes(host));
    const taken = other.api === addresses.api ? other.api : shared;
    if (taken === undefined) continue;
    throw conflict(
      `${taken} is the address of machine ${other.name}`,
      `give another --public-ip, or run \`flotilla machine remove ${other.name}\` if that machine is gone`,
    );
  }
}

/** Throws `membership-conflict` if a machine cannot become a manager. */
export function checkPromotion(members: Members, candidate: MemberRecord): void {
  const { name, peerUrl, clientUrl, distant } = candidate;
  if (distant !== undefined) {
    throw conflict(
      `cannot make ${name} a manager: it is connected through a tunnel`,
      "keep it a worker; managers must reach each other directly",
    );
  }
  const managers = managersOf(members).map(([, record]) => record);
  if (managers.length >= MANAGERS_MAX) {
    throw conflict(
      `cannot make ${name} a manager: a cluster has at most ${MANAGERS_MAX}`,
      "demote another manager first",
    );
  }
  const other = managers.find((each) => each.peerUrl === peerUrl || each.clientUrl === clientUrl);
  if (other === undefined) return;
  throw conflict(
    `cannot make ${name} a manager: ${other.name} uses the same store ports`,
    `start ${name} with another --listen-peer and --listen-client`,
  );
}

/** Throws `membership-conflict` if the store would have no quorum without this manager. */
export function checkDemotion(
  id: string,
  { name }: MemberRecord,
  seats: readonly Seat[],
  runningManagers: ReadonlySet<string>,
): void {
  const others = seats.filter(({ machine }) => machine?.id !== id);
  const running = others.filter(({ machine }) => !machine || runningManagers.has(machine.id));
  const inSync = new Set(running.map((seat) => seat.id));
  if (wantedVoters({ seats: others, leader: 0n, inSync }) !== undefined) return;
  throw conflict(
    `the store cannot do without ${name}: too few other managers are running`,
    "promote another machine first, or remove the managers that are down",
  );
}

/** Throws `membership-conflict` if no other manager is running. For clusters on an external etcd. */
export function checkOtherManager(
  id: string,
  { name }: MemberRecord,
  members: Members,
  runningManagers: ReadonlySet<string>,
): void {
  if (managersOf(members).some(([other]) => other !== id && runningManagers.has(other))) return;
  throw conflict(
    `the cluster cannot do without ${name}: no other manager is running`,
    "promote another machine first",
  );
}

/** The error for a machine that was removed. */
export function machineRemoved({ name }: MemberRecord): NodeError {
  return new NodeError("machine-removed", `machine ${name} was removed from the cluster`, {
    hint: "to add it again, move its data directory aside (it may hold volumes) and run `flotilla machine add` or `flotillad join TOKEN`",
  });
}

function conflict(message: string, hint: string): NodeError {
  return new NodeError("membership-conflict", message, { hint });
}
