import { readdir, realpath, rename } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import { syncPath } from "@flotilla/internal/node";
import { CliError } from "../../errors.js";
import type { DockerVolume } from "../docker/types.js";
import type { Direction, Sides } from "../sides.js";
import type { VolumeUse } from "./volume-uses.js";

/** The two ends of one volume's move. */
export interface Places {
  /** The real path of the present data. */
  readonly source: string;
  /** A directory on the target's file system, in which copies are made. */
  readonly workDirectory: string;
  /** Makes a synced copy the target's data. Returns the name under which replaced data is kept. */
  install(copy: string): Promise<string | undefined>;
}

/** Returns the copy of a volume that units get. An anonymous volume may have one on each machine. */
export function copyInEffect(
  copies: readonly VolumeInfo[],
  name: string,
  machine: string,
): VolumeInfo | undefined {
  const inEffect = copies.filter(
    (copy) => copy.name === name && (copy.state === "ready" || copy.state === "moving"),
  );
  return inEffect.find((copy) => copy.machine === machine) ?? inEffect[0];
}

/** Returns the real path of one of Flotilla's volumes. Rejects unless this machine has it. */
export async function flotillaDirectory({ api, machine }: Sides, name: string): Promise<string> {
  const copy = copyInEffect(await api.volumes.list(), name, machine);
  if (copy?.machine !== machine) {
    throw new CliError(`cannot find volume ${name} on this machine`, {
      hint: "flotilla volume ls shows where it is",
    });
  }
  const { volumes } = await api.volumes.importDirectory(machine);
  return realpath(join(volumes, name, copy.id));
}

/** Finds a volume on both sides. On the way back, it creates Docker's volume if that is missing. */
export function placesOf(sides: Sides, direction: Direction, use: VolumeUse): Promise<Places> {
  return direction === "from-docker" ? intoFlotilla(sides, use) : intoDocker(sides, use);
}

async function intoFlotilla(
  { api, docker, machine }: Sides,
  { name, dockerName, owner }: VolumeUse,
): Promise<Places> {
  const volume = await docker.volume(dockerName);
  if (volume === undefined) throw new CliError(`Docker no longer has the volume ${dockerName}`);
  const { imports } = await api.volumes.importDirectory(machine);
  return {
    source: await realpath(volume.Mountpoint),
    workDirectory: imports,
    async install(copy) {
      const request = { machine, entry: basename(copy), ...(owner && { owner }) };
      const { kept } = await api.volumes.import(name, request);
      return kept;
    },
  };
}

async function intoDocker(
  sides: Sides,
  { project, name, dockerName, key }: VolumeUse,
): Promise<Places> {
  const { docker } = sides;
  const Labels = { "com.docker.compose.project": project, "com.docker.compose.volume": key };
  const body = { Name: dockerName, Labels };
  const { Mountpoint } =
    (await docker.volume(dockerName)) ??
    (await docker.json<DockerVolume>("POST", "/volumes/create", { body }));
  return {
    source: await flotillaDirectory(sides, name),
    workDirectory: dirname(Mountpoint),
    install: (copy) => replaceDirectory(Mountpoint, copy),
  };
}

/** Renames `copy` to `path`. If that has data, it gets a new name first, which is returned. */
export async function replaceDirectory(path: string, copy: string): Promise<string | undefined> {
  // The path is missing after a crash between the two renames. No rename replaces a directory with entries.
  const entries = await readdir(path).catch(() => []);
  const time = new Date().toISOString().replaceAll(/[-:]/g, "");
  const kept = entries.length > 0 ? `${path}.before-${time}` : undefined;
  if (kept !== undefined) await rename(path, kept);
  await rename(copy, path);
  await syncPath(dirname(path));
  return kept;
}
