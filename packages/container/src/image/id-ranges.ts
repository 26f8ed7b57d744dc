import { createHash } from "node:crypto";

/** The number of user and group IDs that a container has for itself. */
export const ID_COUNT: number = 1 << 18;

/** Inside the range that systemd reserves for containers, far above what /etc/subuid hands out. */
const FIRST_ID = 0x3000_0000;
const RANGES = 4094;

/**
 * Larger IDs map to one range that all containers share, because 32 bits have no room for more.
 * Hosts leave it unused. Its start and size fit into 31 bits, as crun 1.8 requires.
 */
const SHARED: { containerID: number; hostID: number; size: number } = {
  containerID: ID_COUNT,
  hostID: 0x7fff_0000,
  size: 0x7fff_ffff,
};

/** The largest user or group ID in a user namespace. Docker's limit for a user is 2^31 - 1. */
export const ID_MAX: number = SHARED.containerID + SHARED.size - 1;

/** The `uidMappings` and `gidMappings` of a container whose root has this host ID. */
export function idMappings(firstId: number): (typeof SHARED)[] {
  return [{ containerID: 0, hostID: firstId, size: ID_COUNT }, SHARED];
}

/** The same mappings in the format of /proc/PID/uid_map. */
export function idMap(firstId: number): string {
  return idMappings(firstId)
    .map(({ containerID, hostID, size }) => `${containerID} ${hostID} ${size}\n`)
    .join("");
}

/** The host ID of a container's user or group. `firstId` is 0 without a user namespace. */
export function hostId(firstId: number, id: number): number {
  return firstId === 0 || id < ID_COUNT ? firstId + id : SHARED.hostID + id - ID_COUNT;
}

/**
 * Gives each container its own range of host IDs. Nothing on disk depends on the range, because
 * layers and volumes are mounted with an ID mapping.
 */
export class IdRanges {
  readonly #used = new Set<number>();

  /** The first ID of a free range. If all are in use, containers share one. */
  allocate(name: string): number {
    const preferred = createHash("sha256").update(name).digest().readUInt32BE(0);
    const firstOf = (offset: number): number =>
      FIRST_ID + ((preferred + offset) % RANGES) * ID_COUNT;
    let offset = 0;
    while (offset < RANGES && this.#used.has(firstOf(offset))) offset++;
    this.reserve(firstOf(offset));
    return firstOf(offset);
  }

  /** Marks the range of an adopted container as used. */
  reserve(first: number): void {
    this.#used.add(first);
  }

  release(first: number): void {
    this.#used.delete(first);
  }
}
