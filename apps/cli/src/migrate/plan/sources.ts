// Loads the files that a project's containers were created from, as far as they still exist.
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { ComposeError, loadProject } from "@flotilla/compose";
import { parse } from "yaml";
import type { DockerContainer } from "../docker/types.js";
import { ORIGIN_KEY } from "./as-run/compose-text.js";
import { earlierVariables, withoutAdditions } from "./earlier-additions.js";
import { serviceOf } from "./inventory.js";
import { type Location, locateFiles } from "./locate.js";
import { type Evidence, type Recovered, recoverProject } from "./recover-project.js";

/** Files of a project that load. */
export interface Source extends Recovered {
  readonly location: Location;
}

/** The files of a project. */
export interface Sources {
  /** The first is the one that a plain `flotilla compose` will use. Each other defines further services. */
  readonly loaded: readonly Source[];
  /** Files that have created a container which no others define, and that do not load. */
  readonly broken: readonly { readonly location: Location; readonly reason: string }[];
}

/** Loads the files of the last `up`, and then those of each container that is still undefined. */
export async function loadSources(
  evidence: Omit<Evidence, "location">,
  all: readonly DockerContainer[],
): Promise<Sources> {
  const containers = evidence.observed
    .map(({ container }) => container)
    .sort((a, b) => Date.parse(b.Created) - Date.parse(a.Created));
  const loaded: Source[] = [];
  const broken: Sources["broken"][number][] = [];
  for (const container of containers) {
    const service = serviceOf(container);
    if (loaded.some(({ project }) => Object.hasOwn(project.services, service))) continue;
    const location = await userFiles(evidence, locateFiles(container, all, existsSync));
    const isTried = [...loaded, ...broken].some((one) => isDeepStrictEqual(one.location, location));
    if (location === undefined || isTried) continue;

    try {
      const shell = { ...evidence.shell, ...(await earlierVariables(location)) };
      loaded.push({ ...(await recoverProject({ ...evidence, shell, location })), location });
    } catch (error) {
      if (!ComposeError.is(error)) throw error;
      // The message may quote a line of an env file.
      const place = error.location && `${error.location.file}:${error.location.line}`;
      broken.push({ location, reason: place ? `${place} has an error` : error.message });
    }
  }

  const usual = loaded.find(({ remembered }) => remembered.hasDefaultName);
  const others = loaded.filter((source) => source !== usual);
  return { loaded: usual ? [usual, ...others] : others, broken };
}

/** Returns the files that the user edits, given those that a container's labels name. */
async function userFiles(
  { name, shell }: Pick<Evidence, "name" | "shell">,
  labelled: Location | undefined,
): Promise<Location | undefined> {
  if (labelled === undefined) return undefined;
  // The way back may have created the container from the file of an earlier move.
  const location = withoutAdditions((await originOf(labelled)) ?? labelled, name, shell);
  if (location.files.length > 0 && location.files.every(existsSync)) return location;

  // The file may have been renamed, as from docker-compose.yml to compose.yaml.
  const { directory, envFiles } = location;
  const usual = await loadProject({ cwd: directory, envFiles }).catch(() => undefined);
  const isOwn = usual?.name === name && usual.directory === directory;
  return isOwn ? { ...location, files: usual.files } : undefined;
}

async function originOf({ files: [file] }: Location): Promise<Location | undefined> {
  if (!file?.endsWith(".as-run.yaml")) return undefined;
  const model = parse(await readFile(file, "utf8")) as Record<string, string | undefined>;
  const origin = model[ORIGIN_KEY];
  return origin === undefined ? undefined : JSON.parse(origin.replaceAll("$$", "$"));
}
