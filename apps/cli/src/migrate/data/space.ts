import { existsSync, statfsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasVanished, run } from "@flotilla/internal/tree-copy";
import { CliError } from "../../errors.js";
import { bytes } from "../../output/times.js";
import { ifRefused } from "../docker/client.js";
import type { Direction, Sides } from "../sides.js";

/** The space that a move leaves free, because running services write to the same disk. */
export const RESERVE_BYTES: number = 256 << 20;

/** The factor by which a compressed layer grows, as a rule. Flotilla records only the compressed size. */
const UNPACKED_FACTOR = 3;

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

interface SizedImage extends Sized {
  /** Present if Docker has the image. */
  readonly dockerId?: string;
}

/** Compares the size of a move with the free space. */
export async function planSpace(
  { api, docker, machine }: Sides,
  direction: Direction,
  volumes: readonly Sized[],
  images: readonly SizedImage[],
): Promise<Space> {
  const inFlotilla = nearestExisting((await api.volumes.importDirectory(machine)).volumes);
  const inDocker = nearestExisting(join((await docker.info()).DockerRootDir, "volumes"));
  const [source, path] =
    direction === "from-docker" ? [inDocker, inFlotilla] : [inFlotilla, inDocker];

  // An image is stored as an archive and also unpacked.
  let neededBytes = totalBytes(volumes) + totalBytes(images) + RESERVE_BYTES;
  for (const image of images) neededBytes += await unpackedBytes(docker, image);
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

/** With containerd's store, Docker's size of an image is the compressed one. Its history has the layers' own. */
async function unpackedBytes(
  docker: Sides["docker"],
  { dockerId, bytes: archiveBytes }: SizedImage,
): Promise<number> {
  if (dockerId === undefined || archiveBytes === 0) return UNPACKED_FACTOR * archiveBytes;
  const layers = await docker
    .json<{ Size: number }[]>("GET", `/images/${dockerId}/history`)
    .catch(ifRefused);
  if (layers === undefined) return UNPACKED_FACTOR * archiveBytes;
  const layerBytes = layers.reduce((sum, { Size }) => sum + Size, 0);
  return Math.max(layerBytes, archiveBytes);
}

function totalBytes(items: readonly Sized[]): number {
  return items.reduce((sum, item) => sum + item.bytes, 0);
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}
