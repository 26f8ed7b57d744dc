import { byOutermostPath } from "../mounts/host-paths.js";
import type { HostPath } from "../mounts/types.js";
import { readDeployed } from "./deployed.js";

/** Returns the paths of the machines that these files of containers mount, and that may hold data. */
export function hostPathsOf(
  files: readonly { readonly unit: string; readonly content: string }[],
): HostPath[] {
  // Most files mount no path, and need not be parsed.
  const mounting = files.filter(({ content }) => /^(Volume=\/|Mount=)/m.test(content));
  const services = readDeployed(new Map(mounting.map(({ unit, content }) => [unit, content])));
  const uses = [...services].flatMap(([service, { mounts }]) =>
    [...mounts.values()].flatMap((mount) => (mount.kind === "host" ? { ...mount, service } : [])),
  );
  return [...new Set(byOutermostPath(uses).values())];
}
