import { readFile } from "node:fs/promises";

/** The mounts of a process, in the kernel's order. `root` is the mounted path within its file system. */
export type MountTable = readonly {
  readonly device: string;
  readonly root: string;
  readonly point: string;
  /** The file system, such as `ext4`. */
  readonly type: string;
}[];

/** Reads a process's mountinfo. See proc_pid_mountinfo(5). */
export async function readMountTable(pid: number | "self"): Promise<MountTable> {
  const decode = (text: string): string =>
    text.replaceAll(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
  return (await readFile(`/proc/${pid}/mountinfo`, "utf8")).split("\n").flatMap((line) => {
    const [, , device = "", root = "", point] = line.split(" ");
    const [type = ""] = line.split(" - ")[1]?.split(" ") ?? [];
    return point ? { device, root: decode(root), point: decode(point), type } : [];
  });
}
