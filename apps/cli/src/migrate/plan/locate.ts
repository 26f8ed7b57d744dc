// Finds a project's files from the labels of its containers.

import { posix } from "node:path";
import { isWithin } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import { composeLabel, nameOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import { isManager, mountsSocket } from "./roles.js";

/** The places of a project's files on this server. */
export interface Location {
  readonly directory: string;
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  /** Present if the labels name paths inside this container, which saw the project in that directory. */
  readonly manager?: { readonly name: string; readonly directory: string };
}

/** Locates the files of the last `up`, which has labelled the newest container. Throws if they are gone. */
export function locateFiles(
  containers: readonly DockerContainer[],
  all: readonly DockerContainer[],
  exists: (path: string) => boolean,
): Location {
  const newest = containers.reduce((a, b) =>
    Date.parse(b.Created) > Date.parse(a.Created) ? b : a,
  );
  const listed = (key: string): string[] =>
    composeLabel(newest, key)?.split(",").filter(Boolean) ?? [];
  const directory = composeLabel(newest, "project.working_dir");
  const given = listed("project.config_files");
  const hint =
    "put its Compose file in a folder of this server, and run docker compose up -d --force-recreate there";
  if (!directory || given.includes("-"))
    throw new CliError("it was deployed without a file, as from standard input", { hint });

  // Some releases of Portainer record neither the stack's file nor its variables.
  const files = (given.length > 0 ? given : ["docker-compose.yml"]).map((file) =>
    posix.resolve(directory, file),
  );
  const envFiles = listed("project.environment_file").map((file) => posix.resolve(directory, file));
  const withStackFile = (location: Location): Location => {
    const isStack = /\/compose\/\d+(?:\/|$)/.test(directory) && envFiles.length === 0;
    const usual = [".env", "stack.env"].map((name) => `${location.directory}/${name}`);
    return isStack ? { ...location, envFiles: usual.filter(exists) } : location;
  };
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
  throw new CliError(`its file ${files.find((file) => !exists(file))} is not on this server`, {
    hint,
  });
}

function hostPathOf({ Mounts }: DockerContainer, path: string): string {
  const around = Mounts.filter(({ Destination }) => isWithin(path, Destination));
  const [innermost] = around.sort((a, b) => b.Destination.length - a.Destination.length);
  return innermost
    ? posix.join(innermost.Source, posix.relative(innermost.Destination, path))
    : path;
}
