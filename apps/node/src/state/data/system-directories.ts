// Quadlet files name most host paths by a specifier, as in `%h/app`. Only a unit's machine expands those,
// but backups and checkpoints are planned on the leader.
import { isUpWith } from "../capabilities/queries.js";
import type { ClusterView } from "../view/cluster-view.js";

/** The home of a system's service manager (systemd.unit(5), "Specifiers"). */
export const SYSTEM_HOME = "/root";

/** The directories of caches and of temporary and runtime files are left out, because they hold no data. */
const DIRECTORIES: Readonly<Record<string, string>> = {
  "%h": SYSTEM_HOME,
  "%E": "/etc",
  "%L": "/var/log",
  "%S": "/var/lib",
};

/** Expands the directory that a mount's source begins with. A source with other specifiers stays as it is. */
export function expandDirectory(source: string): string {
  const [, specifier = "", rest = ""] = /^(%.)(\/[^%]*)?$/.exec(source) ?? [];
  const directory = DIRECTORIES[specifier];
  return directory === undefined ? source : directory + rest;
}

/**
 * Returns a mount's source on a machine, or on any if none is given. It stays as it is if that machine has
 * another home.
 */
export function sourceOnMachine(
  view: Pick<ClusterView, "machines">,
  machine: string | undefined,
  source: string,
): string {
  const isUp = machine !== undefined && view.machines.has(machine);
  return isUp && !isUpWith(view, machine, "system-directories") ? source : expandDirectory(source);
}
