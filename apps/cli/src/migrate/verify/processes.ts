// Reads this server's processes from /proc. A process may exit at any time, and then has no facts.
import { readdir, readFile, readlink } from "node:fs/promises";

/** A process of any namespace. */
export interface ServerProcess {
  readonly pid: number;
  readonly parent: number;
  /** The name of its program, cut to 15 bytes. */
  readonly name: string;
}

/** Lists all processes. */
export async function listProcesses(): Promise<ServerProcess[]> {
  const processes: ServerProcess[] = [];
  for (const entry of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const status = await readIfPresent(`/proc/${entry}/status`);
    const parent = Number(/^PPid:\s*(\d+)/m.exec(status)?.[1]);
    processes.push({ pid: Number(entry), parent, name: /^Name:\s*(.*)/.exec(status)?.[1] ?? "" });
  }
  return processes;
}

/** Selects a process and its descendants. */
export function familyOf(pid: number, all: readonly ServerProcess[]): ServerProcess[] {
  const family = new Set(all.filter((one) => one.pid === pid));
  for (const member of family) {
    for (const child of all) if (child.parent === member.pid) family.add(child);
  }
  return [...family];
}

/** Tells whether a process runs outside any container, as this one does. */
export async function isOnHost({ pid }: ServerProcess): Promise<boolean> {
  for (const kind of ["pid", "net"]) {
    const namespace = await readlink(`/proc/${pid}/ns/${kind}`).catch(() => "");
    if (namespace !== (await readlink(`/proc/self/ns/${kind}`))) return false;
  }
  return true;
}

/** Reads a file of /proc. It is empty if its process is gone. */
export function readIfPresent(path: string): Promise<string> {
  return readFile(path, "utf8").catch(() => "");
}
