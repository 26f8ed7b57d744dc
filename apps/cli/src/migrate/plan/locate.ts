// Finds a project's files from the labels of its containers.

import { posix } from "node:path";
import { isWithin } from "@flotilla/internal";
import { composeLabel, nameOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import { isManager, mountsSocket } from "./roles.js";

/** The places of a project's files on this server. */
export interface Location {
  readonly directory: string;
  /** It is empty if the files are gone, or were standard input. */
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  /** The Compose and env files of earlier moves, if the labels name those beside the user's. */
  readonly earlierAdditions?: readonly string[];
  /** Present if the labels name paths inside this container, which saw the project in that directory. */
  readonly manager?: { readonly name: string; readonly directory: string };
}

type Exists = (path: string) => boolean;

/** Locates the files that have created a container. Returns undefined if not even their folder is left. */
export function locateFiles(
  container: DockerContainer,
  all: readonly DockerContainer[],
  exists: Exists,
): Location | undefined {
  const listed = (key: string): string[] =>
    composeLabel(container, key)?.split(",").filter(Boolean) ?? [];
  const directory = composeLabel(container, "project.working_dir");
  if (!directory) return undefined;

  // Some releases of Portainer record neither the stack's file nor its variables.
  const labelled = listed("project.config_files");
  const given = labelled.length > 0 ? labelled : ["docker-compose.yml"];
  const [first = ""] = given;
  const absolute = (path: string): string => {
    // docker-compose 1 records paths from the shell's directory. The first file is in the project's.
    const direct = posix.resolve(directory, path);
    if (posix.isAbsolute(path) || posix.isAbsolute(first) || exists(direct)) return direct;
    const shell = "/shell".repeat(first.split("/").length);
    const firstFolder = posix.resolve(shell, first, "..");
    return posix.resolve(directory, posix.relative(firstFolder, posix.resolve(shell, path)));
  };
  const files = given.map(absolute);
  const envFiles = listed("project.environment_file").map(absolute);
  const withStackFile = (location: Location): Location =>
    envFiles.length > 0
      ? location
      : { ...location, envFiles: stackFiles(directory, location.directory).filter(exists) };
  if (files.every(exists)) return withStackFile({ directory, files, envFiles });

  for (const manager of [...all.filter(isManager), ...all.filter(mountsSocket)]) {
    const onHost = (path: string): string => hostPathOf(manager, path);
    if (!files.map(onHost).every(exists)) continue;
    return withStackFile({
      directory: onHost(directory),
      files: files.map(onHost),
      envFiles: envFiles.map(onHost),
      manager: { name: nameOf(manager), directory },
    });
  }
  return exists(directory) ? { directory, files: [], envFiles } : undefined;
}

/** Lists the possible env files of a stack of Portainer, which writes stack.env to a Git stack's root. */
function stackFiles(labelled: string, onHost: string): string[] {
  const [, below] = /\/compose\/\d+(\/.*|$)/.exec(labelled) ?? [];
  if (below === undefined) return [];
  const root = onHost.slice(0, onHost.length - below.length);
  return [...new Set([`${onHost}/.env`, `${onHost}/stack.env`, `${root}/stack.env`])];
}

function hostPathOf({ Mounts }: DockerContainer, path: string): string {
  const around = Mounts.filter(({ Destination }) => isWithin(path, Destination));
  const [innermost] = around.sort((a, b) => b.Destination.length - a.Destination.length);
  return innermost
    ? posix.join(innermost.Source, posix.relative(innermost.Destination, path))
    : path;
}
