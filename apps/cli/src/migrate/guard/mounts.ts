// A container that mounts a wrapper lacks the program beside it, so its `docker` fails from its next start.
import { realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { readWrapper } from "@flotilla/internal/docker-guard";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";

/** Describes each mount of a program that a new wrapper at one of these paths would replace. */
export async function findBrokenMounts(
  paths: readonly string[],
  containers: readonly DockerContainer[],
): Promise<{ text: string; hint: string }[]> {
  const found = [];
  for (const container of containers) {
    for (const { Source: source } of container.Mounts) {
      if (!paths.some((path) => basename(path) === basename(source))) continue;
      // /bin is a link to /usr/bin on most systems.
      const directory = await realpath(dirname(source)).catch(() => dirname(source));
      const path = join(directory, basename(source));
      if (!paths.includes(path) || (await readWrapper(path)) !== undefined) continue;
      found.push({
        text: `${nameOf(container)} mounts ${source}, which the guard replaces with a script that cannot run there`,
        hint: `copy ${source} to /opt, and recreate ${nameOf(container)} with a mount of that copy`,
      });
    }
  }
  return found;
}
