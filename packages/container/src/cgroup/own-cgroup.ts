import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";

/** The leaf cgroup that {@link makeRoom} moves this process into. */
const LEAF = "_daemon";

/** This process's own v2 cgroup, a place that a delegated, unprivileged daemon may write to. */
export async function ownCgroup(unified: string): Promise<string> {
  const text = await readFile("/proc/self/cgroup", "utf8");
  const own = resolve(unified, `.${/^0::(.*)$/m.exec(text)?.[1] ?? "/"}`);
  return basename(own) === LEAF ? dirname(own) : own;
}

/**
 * Moves this process into a leaf cgroup if it is in an ancestor of `parent`. A v2 cgroup with
 * processes cannot enable controllers for its children (cgroups(7), "no internal processes"). This
 * happens in containers and in systemd services with Delegate=yes. Other processes in that cgroup
 * are not moved, and still block the controllers. `own` comes from {@link ownCgroup}. `isOutlived`
 * means that sandboxes may outlive this process.
 */
export async function makeRoom(own: string, parent: string, isOutlived: boolean): Promise<void> {
  // The root cgroup may have processes. It is the only one without `cgroup.type`.
  if (!parent.startsWith(`${own}/`) || !existsSync(join(own, "cgroup.type"))) return;
  // systemd starts the service's next process in this cgroup, which the kernel refuses while
  // controllers are enabled. Since systemd 254, DelegateSubgroup= provides the leaf instead.
  if (isOutlived && own.endsWith(".service")) return;
  const leaf = join(own, LEAF);
  await mkdir(leaf, { recursive: true });
  await writeFile(join(leaf, "cgroup.procs"), String(process.pid));
}
