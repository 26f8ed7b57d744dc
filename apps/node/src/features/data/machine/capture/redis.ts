// Redis and its relatives keep their keys in memory, and save them when they stop. A freeze saves nothing.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { cgroupOf } from "../../../volumes/index.js";

const SERVER = /^(?:(?:redis|redict|valkey|keydb)-server|dragonfly)/;
/** A server's title is like `redis-server *:6379`. It must listen on the address that its client uses. */
const TITLE_PORT = / (?:\*|0\.0\.0\.0|127\.0\.0\.1):(\d+)/;

const CONNECT = `for program in redis-cli valkey-cli keydb-cli redict-cli; do
  if command -v $program >/dev/null; then break; fi
done
ask() { $program -p "$port" "$@"; }
for port; do
  # The client exits with 0 after an error, as when it lacks the password.
  rules=$(ask config get save)
  case $rules in save*) ;; *) echo "$rules"; exit 1 ;; esac`;

/** Takes ports, and succeeds if the servers accept commands from the container's own client. */
export const PROBE_SCRIPT: string = `${CONNECT}
done`;

/** Takes ports, and succeeds if one of the servers has rules for saving. */
export const RULES_SCRIPT: string = `${CONNECT}
  [ "$rules" = save ] || exit 0
done
exit 1`;

/** With its default rules, a server that has keys saves them within this time after its start. */
export const FIRST_SAVE_MS = 3_600_000;

/**
 * Takes ports, and has each server save as it would if it stopped. One without rules for saving is a cache,
 * or has an append-only file. A dump would bring a cache's old keys back at its next start.
 */
export const SAVE_SCRIPT: string = `${CONNECT}
  [ "$rules" != save ] || continue
  while answer=$(ask save); [ "$answer" != OK ]; do
    case $answer in *"in progress"*) sleep 1 ;; *) echo "$answer"; exit 1 ;; esac
  done
done`;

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
