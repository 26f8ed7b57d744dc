import { readFile } from "node:fs/promises";
import { join } from "node:path";

const CONTROLLERS = ["cpu", "memory", "pids"];

const read = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");

/** Returns the controllers of v1 that units can use, and the possible places of their v2 cgroup. */
async function hierarchiesOf(machine: string): Promise<{ v1: string[]; v2: string[] }> {
  const mounts = (await read("/proc/self/mounts")).split("\n");
  // A daemon that is not root has its units below its own cgroup.
  const [, own = "/"] = /^0::(.*)$/m.exec(await read("/proc/self/cgroup")) ?? [];
  const v1: string[] = [];
  const v2: string[] = [];
  for (const mount of mounts) {
    const [, path = "", type, options = ""] = mount.split(" ");
    if (type === "cgroup" && process.getuid?.() === 0) {
      v1.push(...options.split(","));
    } else if (type === "cgroup2") {
      v2.push(join(path, "flotilla", machine), join(path, own, "flotilla", machine));
    }
  }
  return { v1, v2 };
}

async function wordsIn(directories: readonly string[], file: string): Promise<string[]> {
  const texts = await Promise.all(directories.map((directory) => read(join(directory, file))));
  return texts.flatMap((text) => text.match(/\S+/g) ?? []);
}

/**
 * Returns the cgroup controllers that can limit units: those of this machine's v2 cgroup, plus the
 * v1 controllers if running as root (cgroups(7)).
 */
export async function cgroupControllers(machine: string): Promise<string[]> {
  const { v1, v2 } = await hierarchiesOf(machine);
  const found = [...v1, ...(await wordsIn(v2, "cgroup.controllers"))];
  return CONTROLLERS.filter((name) => found.includes(name));
}

/** Tells whether MemorySwapMax= and AllowedCPUs= have an effect here. Both need cgroup v2. */
export async function unifiedLimits(machine: string): Promise<{ swap: boolean; cpuset: boolean }> {
  const { v2 } = await hierarchiesOf(machine);
  // A controller is passed down to the machine's cgroup only when a unit needs it.
  const places = v2.flatMap((directory) => [directory, join(directory, "../..")]);
  return {
    swap: (await wordsIn(places, "memory.swap.max")).length > 0,
    cpuset: (await wordsIn(places, "cgroup.controllers")).includes("cpuset"),
  };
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
