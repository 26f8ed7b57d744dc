import { existsSync, statfsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasVanished, run } from "@flotilla/internal/tree-copy";
import { CliError } from "../../errors.js";
import { bytes } from "../../output/times.js";
import type { Direction, Sides } from "../sides.js";

/** The space that a move leaves free, because running services write to the same disk. */
export const RESERVE_BYTES: number = 256 << 20;

/** An image is stored as an archive and also unpacked. */
const IMAGE_COPIES = 2;

/** The disk space for a move. */
export interface Space {
  /** The directory that gets the data. */
  readonly path: string;
  /** It includes a reserve. */
  readonly neededBytes: number;
  readonly freeBytes: number;
  readonly fits: boolean;
  /** There is also room to copy the volumes back, beside the data that they would replace. */
  readonly fitsWayBack: boolean;
}

interface Sized {
  readonly bytes: number;
}

/** Compares the size of a move with the free space. */
export async function planSpace(
  { api, docker, machine }: Sides,
  direction: Direction,
  volumes: readonly Sized[],
  images: readonly Sized[],
): Promise<Space> {
  const inFlotilla = nearestExisting((await api.volumes.importDirectory(machine)).volumes);
  const inDocker = nearestExisting(join((await docker.info()).DockerRootDir, "volumes"));
  const [source, path] =
    direction === "from-docker" ? [inDocker, inFlotilla] : [inFlotilla, inDocker];

  const neededBytes = totalBytes(volumes) + IMAGE_COPIES * totalBytes(images) + RESERVE_BYTES;
  const freeBytes = freeBytesAt(path);
  const isOneDisk = statSync(source).dev === statSync(path).dev;
  const leftAtSource = isOneDisk ? freeBytes - neededBytes : freeBytesAt(source) - RESERVE_BYTES;
  const fitsWayBack = totalBytes(volumes) <= leftAtSource;
  return { path, neededBytes, freeBytes, fits: neededBytes <= freeBytes, fitsWayBack };
}

/** Returns the error for data that does not fit. */
export function noRoomError({
  path,
  neededBytes,
  freeBytes,
}: Pick<Space, "path" | "neededBytes" | "freeBytes">): CliError {
  const figures = `${bytes(neededBytes)} needed, ${bytes(freeBytes)} free`;
  return new CliError(`not enough disk space in ${path}: ${figures}`, {
    code: "no-space",
    hint: "free some space there, and run the command again",
  });
}

/** Returns the space that a directory in use takes, without its holes. */
export async function diskUsage(directory: string): Promise<number> {
  const command = ["du", "--summarize", "--block-size=1", "--", `${directory}/`];
  return Number.parseInt(String(await run(command, { tolerates: hasVanished })), 10) || 0;
}

/** Returns the space that users other than root can still use. */
export function freeBytesAt(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

function totalBytes(items: readonly Sized[]): number {
  return items.reduce((sum, item) => sum + item.bytes, 0);
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}
