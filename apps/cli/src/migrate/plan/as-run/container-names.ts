// Separates the names that a user has given a container from those that Docker and Compose generate.
import { nameOf, projectOf } from "../../docker/labels.js";
import type { DockerContainer } from "../../docker/types.js";
import { serviceOf } from "../inventory.js";

/** An updater carries the short ID of an earlier container over. */
const SHORT_ID = /^[\da-f]{12}$/;

/** Returns a container's name, unless Compose has generated it. */
export function chosenName(container: DockerContainer): string | undefined {
  const name = nameOf(container);
  const stem = name.replace(/^[\da-f]{12}_/, "").replace(/[-_]\d+$/, "");
  const generated = ["-", "_"].map((joint) => projectOf(container) + joint + serviceOf(container));
  return generated.includes(stem) ? undefined : name;
}

/** Returns a container's host name, unless it is an ID, or comes with a network that it shares. */
export function chosenHostname({ Config, HostConfig }: DockerContainer): string | undefined {
  const isShared = /^(?:host$|container:)/.test(HostConfig.NetworkMode) || HostConfig.UTSMode;
  return isShared || SHORT_ID.test(Config.Hostname) ? undefined : Config.Hostname;
}

/** Leaves out the aliases that a container has anyway. */
export function aliasesOf(
  container: DockerContainer,
  aliases: readonly string[] | null | undefined,
): string[] {
  const implied = [serviceOf(container), nameOf(container), container.Config.Hostname];
  const own = (aliases ?? []).filter((alias) => !implied.includes(alias) && !SHORT_ID.test(alias));
  return [...new Set(own)].sort();
}
