import { allocateInSubnet } from "@flotilla/network";
import { contains } from "@flotilla/network/internal";
import type { NetworkPool } from "@flotilla/units";
import { checkPoolAddress } from "@flotilla/units/internal";

/** A container that needs an address in a subnet. */
export interface Want {
  /** The key of its `networkAddress` record. */
  readonly key: string;
  readonly pool: NetworkPool;
  /** Its fixed address. */
  readonly ip?: string | undefined;
  /** The address that it gets without a fixed one, if that is free. */
  readonly preferred?: string | undefined;
}

/** The facts that the addresses follow from. Subnets do not overlap, so an address has one network. */
export interface AddressDemand {
  readonly wants: readonly Want[];
  /** The key of the running container that has each address. */
  readonly held: ReadonlyMap<string, string>;
  /** Addresses that are never chosen: the machines' own, and the fixed ones of stopped units. */
  readonly avoided: readonly string[];
  /** The addresses that any unit prefers, also one that is down. Others get them last. */
  readonly spared?: readonly string[];
}

/**
 * Returns the next addresses, by key. No two keys have the same, and none gets one that another
 * container still holds. A container keeps its address unless another names it as a fixed one.
 */
export function planAddresses(
  current: ReadonlyMap<string, string>,
  { wants, held, avoided, spared = [] }: AddressDemand,
): Map<string, string> {
  const fixed = new Set(wants.flatMap(({ ip }) => ip ?? []));
  const fits = ({ ip, pool }: Want, address: string): boolean =>
    ip === undefined
      ? !fixed.has(address) &&
        checkPoolAddress(pool, address) === undefined &&
        contains(pool.ipRange ?? pool.subnet, address)
      : ip === address;
  const next = new Map<string, string>();
  for (const want of wants) {
    const address = current.get(want.key);
    if (address !== undefined && fits(want, address)) next.set(want.key, address);
  }
  // An address that is being released is not reused in the same step.
  const leased = new Set(current.values());
  const taken = new Set([...leased, ...held.keys(), ...fixed, ...avoided]);
  const staying = new Set(next.values());
  const released = new Set([...leased].filter((address) => !staying.has(address)));
  const takenOrSpared = new Set([...taken, ...spared]);
  const take = (address: string): void => {
    taken.add(address);
    takenOrSpared.add(address);
  };
  const choose = (want: Want): string | undefined => {
    const { key, pool, preferred } = want;
    if (preferred !== undefined && fits(want, preferred)) {
      // After a quick restart, its own container may still be on record with that address.
      const isOwn = held.get(preferred) === key && !leased.has(preferred);
      if (isOwn || !taken.has(preferred)) return preferred;
    }
    // Fixed addresses are usually low. On the machines' own network, the choice is Docker's.
    const choice = { range: pool.ipRange, fromTop: pool.driver === undefined };
    return (
      allocateInSubnet(pool.subnet, takenOrSpared, choice) ??
      allocateInSubnet(pool.subnet, taken, choice)
    );
  };
  for (const want of wants.filter((one) => !next.has(one.key))) {
    const { key, ip, pool } = want;
    // A lease that this step releases is free in the next.
    if (ip === undefined && released.has(want.preferred ?? "")) continue;
    for (const address of [pool.gateway, ...(pool.reserved ?? [])]) take(address);
    const address = ip ?? choose(want);
    if (address === undefined || leased.has(address) || (held.get(address) ?? key) !== key)
      continue;
    next.set(key, address);
    leased.add(address);
    take(address);
  }
  return next;
}
