// Redis and its relatives keep their keys in memory, and save them when they stop. A freeze saves nothing.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { cgroupOf } from "../../../volumes/index.js";

const SERVER = /^(?:(?:redis|redict|valkey|keydb)-server|dragonfly)/;
/** A server's title is like `redis-server *:6379`. It must listen on the address that its client uses. */
const TITLE_PORT = / (?:\*|0\.0\.0\.0|127\.0\.0\.1):(\d+)/;

/** With its default rules, a server that has keys saves them within this time after its start. */
export const FIRST_SAVE_MS = 3_600_000;

/** Returns the port of each such server in a unit. It is undefined if the server does not show it. */
export async function redisPorts(unit: string, mainPid: number): Promise<(string | undefined)[]> {
  // A process may exit at any time.
  const read = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  const cgroup = await cgroupOf(unit, mainPid).catch(() => undefined);
  const pids = cgroup === undefined ? [] : (await read(join(cgroup, "cgroup.procs"))).split("\n");
  const ports = new Set<string | undefined>();
  for (const pid of pids.filter(Boolean)) {
    if (!SERVER.test(await read(`/proc/${pid}/comm`))) continue;
    const title = await read(`/proc/${pid}/cmdline`);
    if (title !== "") ports.add(TITLE_PORT.exec(title)?.[1]);
  }
  return [...ports];
}
