import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isWithin } from "@flotilla/internal";
import type { CgroupLayout } from "../cgroup/layout.js";
import type { SandboxCgroup } from "../cgroup/sandbox-cgroup.js";
import { readCounters } from "../cgroup/usage.js";
import type { MountPlan } from "./mount-plan.js";

export const CGROUP_MOUNT = "/sys/fs/cgroup";

/** Java ignores all limits unless it finds its cgroup in each of these v1 hierarchies. */
const EXPECTED = ["cpu", "cpuacct", "cpuset", "memory"];

/** Returns the v1 cgroups without a limit that a container with a CPU or memory limit must be in too. */
export function extraCgroups(
  { controllers }: CgroupLayout,
  cgroup: SandboxCgroup | undefined,
): string[] {
  const mounts = [...new Set(EXPECTED.flatMap((name) => controllers.get(name) ?? []))];
  const others = mounts.filter((mount) => !cgroup?.limits.some((one) => isWithin(one.join, mount)));
  if (cgroup === undefined || others.length === mounts.length) return [];
  return cgroup.everywhere.filter((path) => others.some((mount) => isWithin(path, mount)));
}

/** Creates those cgroups, and returns the ones that exist. A cpuset takes no process without CPUs. */
export function createExtraCgroups(
  layout: CgroupLayout,
  cgroup: SandboxCgroup | undefined,
): string[] {
  const create = (path: string): void => {
    if (layout.mounts.includes(path)) return;
    create(dirname(path));
    mkdirSync(path, { recursive: true });
    for (const file of ["cpuset.cpus", "cpuset.mems"]) {
      const own = join(path, file);
      if (readCounters(own) === "\n") writeFileSync(own, readCounters(join(dirname(path), file)));
    }
  };
  return extraCgroups(layout, cgroup).filter((path) => {
    try {
      create(path);
      return true;
    } catch {
      // The hierarchy is read-only. The limits apply all the same.
      return false;
    }
  });
}

/** Shows the sandbox's cgroups read-only: Java, Go and Node size themselves by the limits there. */
export function addCgroups(
  plan: MountPlan,
  layout: CgroupLayout,
  cgroup: SandboxCgroup | undefined,
): void {
  if (cgroup === undefined) return;
  const { track, limits } = cgroup;
  if (layout.mode === "v2") {
    plan.addHostPath(track, CGROUP_MOUNT, "r");
    return;
  }
  addV1Root(plan);
  const directories = [...limits.map((limit) => limit.join), ...extraCgroups(layout, cgroup)];
  for (const mount of layout.mounts) {
    const directory = directories.find((path) => isWithin(path, mount));
    if (directory === undefined || !existsSync(directory)) continue;
    plan.addHostPath(directory, join(CGROUP_MOUNT, basename(mount)), "r");
  }
}

/** Shows all of the host's cgroups read-only, at the paths that /proc/self/cgroup then names. */
export function addHostCgroups(plan: MountPlan, layout: CgroupLayout): void {
  if (layout.mode === "v2") {
    plan.addHostPath(layout.unified ?? CGROUP_MOUNT, CGROUP_MOUNT, "r");
    return;
  }
  addV1Root(plan);
  for (const mount of layout.mounts) {
    plan.addHostPath(mount, join(CGROUP_MOUNT, basename(mount)), "r");
  }
}

function addV1Root(plan: MountPlan): void {
  const options = ["nosuid", "nodev", "noexec", "mode=755", "size=64k"];
  plan.add({ destination: CGROUP_MOUNT, type: "tmpfs", source: "tmpfs", options });
}
