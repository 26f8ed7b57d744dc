import { readdirSync, readFileSync } from "node:fs";
import { type NetworkMachine, runOn } from "../network/cluster.js";
import { run } from "../run.js";

/** Growth that is not a leak. Connections come and go, and V8 returns memory late. */
const ALLOWED = { mount: 0, link: 0, cgroup: 0, process: 0, descriptors: 10, "memory (MiB)": 64 };

/** The processes whose descriptors and memory count, by their command lines. */
const PROGRAMS = {
  flotillad: /^\S*node \S*bin\/flotillad /,
  spawner: /^flotilla-spawner/,
  dns: /^flotilla-dns/,
  caddy: /^\S*caddy /,
};

/** Amounts by `KIND: NAME`. Names have no numbers or IDs, so that replacements count as the same. */
export type Inventory = ReadonlyMap<string, number>;

/** Counts what a machine holds, as the kernel reports it. */
export async function takeInventory(machine: NetworkMachine): Promise<Inventory> {
  const inventory = new Map<string, number>();
  const add = (kind: keyof typeof ALLOWED, name: string, amount = 1): void => {
    const key = `${kind}: ${name.replaceAll(machine.data, "DATA").replace(/[0-9a-f-]{8,}|\d+/g, "#")}`;
    inventory.set(key, (inventory.get(key) ?? 0) + amount);
  };
  const proc = `/proc/${machine.enter[machine.enter.indexOf("--target") + 1]}/root/proc`;

  for (const line of lines(readFileSync(`${proc}/1/mountinfo`, "utf8"))) {
    // A boot starts with a copy of the host's mounts, which other programs change.
    const path = line.split(" ")[4];
    if (path.startsWith(machine.home) || path.startsWith("/run/")) add("mount", path);
  }
  const links = await runOn(machine.host, "ip", "-json", "link");
  for (const { ifname } of JSON.parse(links.stdout)) add("link", ifname);
  for (const path of await cgroupsOf(machine)) {
    // The machine's own group exists at most once in each hierarchy, and `limitMemory` may leave one.
    const [, below] = path.split(machine.id);
    if (below) add("cgroup", below);
  }

  for (const pid of readdirSync(proc).filter((name) => /^\d+$/.test(name))) {
    const command = readIfRunning(`${proc}/${pid}/cmdline`).replaceAll("\0", " ");
    const [program] = Object.entries(PROGRAMS).find(([, pattern]) => pattern.test(command)) ?? [];
    if (program === undefined) continue;
    const [, kibibytes] = /^RssAnon:\s*(\d+)/m.exec(readFileSync(`${proc}/${pid}/status`, "utf8"));
    add("process", program);
    add("descriptors", program, readdirSync(`${proc}/${pid}/fd`).length);
    add("memory (MiB)", program, Math.round(Number(kibibytes) / 1_024));
  }
  if (!inventory.has("process: flotillad")) throw new Error(`no flotillad on ${machine.name}`);
  return inventory;
}

/** Returns the machine's control groups in all hierarchies. */
export async function cgroupsOf({ id }: NetworkMachine): Promise<string[]> {
  return lines((await run("find", ["/sys/fs/cgroup", "-type", "d", "-path", `*${id}*`])).stdout);
}

/** Describes everything that has grown by more than is allowed. */
export function findLeaks(baseline: Inventory, now: Inventory): string[] {
  return [...now]
    .filter(([key, amount]) => amount > (baseline.get(key) ?? 0) + ALLOWED[key.split(":")[0]])
    .map(([key, amount]) => `${key} grew from ${baseline.get(key) ?? 0} to ${amount}`);
}

/** Returns the totals of mounts, links and cgroups, and the amounts of each program. */
export function summarize(inventory: Inventory): string {
  const totals = new Map<string, number>();
  for (const [key, amount] of inventory) {
    const name = /^(mount|link|cgroup|process):/.exec(key)?.[1] ?? key;
    totals.set(name, (totals.get(name) ?? 0) + amount);
  }
  return [...totals].map(([name, amount]) => `${name} ${amount}`).join(", ");
}

function lines(text: string): string[] {
  return text.split("\n").filter(Boolean);
}

function readIfRunning(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
