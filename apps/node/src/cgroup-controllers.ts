import { readFile } from "node:fs/promises";
import { join } from "node:path";

const CONTROLLERS = ["cpu", "memory", "pids"];

/**
 * Returns the cgroup controllers that can limit units: those of this machine's v2 cgroup, plus the
 * v1 controllers if running as root (cgroups(7)).
 */
export async function cgroupControllers(machine: string): Promise<string[]> {
  const read = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  const mounts = (await read("/proc/self/mounts")).split("\n");
  // A daemon that is not root has its units below its own cgroup.
  const [, own = "/"] = /^0::(.*)$/m.exec(await read("/proc/self/cgroup")) ?? [];
  const found = new Set<string>();
  for (const mount of mounts) {
    const [, path = "", type, options = ""] = mount.split(" ");
    if (type === "cgroup" && process.getuid?.() === 0) {
      for (const name of options.split(",")) found.add(name);
    } else if (type === "cgroup2") {
      for (const parent of [path, join(path, own)]) {
        const names = await read(join(parent, "flotilla", machine, "cgroup.controllers"));
        for (const name of names.trim().split(" ")) found.add(name);
      }
    }
  }
  return CONTROLLERS.filter((name) => found.has(name));
}

/** Statistics ask every second, and the answer changes only with a reboot. */
const known = new Map<string, string[]>();

/** Tells whether cgroups work here, but cannot limit memory. That is the default on a Raspberry Pi. */
export async function lacksMemoryController(machine: string): Promise<boolean> {
  const controllers = known.get(machine) ?? (await cgroupControllers(machine));
  if (controllers.length === 0) return false;

  known.set(machine, controllers);
  return !controllers.includes("memory");
}
