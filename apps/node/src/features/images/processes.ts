import { readFile, readlink } from "node:fs/promises";
import { uptime } from "node:os";
import type { ProcessInfo } from "@flotilla/client";

/** /proc counts time in hundredths of a second on every architecture. */
const TICK_MS = 10;
const PTS_MAJOR = 136;

/** Describes the processes that share the PID namespace of `mainPid`. See proc_pid_stat(5). */
export async function describeProcesses(
  pids: readonly number[],
  mainPid: number,
): Promise<ProcessInfo[]> {
  const namespaceOf = (pid: number): Promise<string | undefined> =>
    readlink(`/proc/${pid}/ns/pid`).catch(() => undefined);
  const namespace = await namespaceOf(mainPid);
  const processes: ProcessInfo[] = [];
  for (const pid of pids.toSorted((a, b) => a - b)) {
    if ((await namespaceOf(pid)) !== namespace) continue;
    // It may exit meanwhile.
    processes.push(...(await describe(pid).catch(() => [])));
  }
  return processes;
}

async function describe(pid: number): Promise<[ProcessInfo]> {
  const [stat = "", status = "", map = "", command = ""] = await Promise.all(
    ["stat", "status", "uid_map", "cmdline"].map((name) =>
      readFile(`/proc/${pid}/${name}`, "utf8"),
    ),
  );
  const end = stat.lastIndexOf(")");
  const fields = stat.slice(end + 2).split(" ");
  const field = (number: number): number => Number(fields[number - 3]);
  const firstId = Number(map.trim().split(/\s+/)[1]);
  const name = `[${stat.slice(stat.indexOf("(") + 1, end)}]`;
  const info = {
    pid,
    parentPid: field(4),
    uid: Number(/^Uid:\s+\d+\s+(\d+)/m.exec(status)?.[1]) - firstId,
    startedAt: Math.round(Date.now() - uptime() * 1_000 + field(22) * TICK_MS),
    cpuMs: (field(14) + field(15)) * TICK_MS,
    ...(field(7) >> 8 === PTS_MAJOR && { terminal: field(7) & 0xff }),
    argv: command === "" ? [name] : command.replace(/\0+$/, "").split("\0"),
  };
  return [info];
}
