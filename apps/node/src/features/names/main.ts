// The name server of a machine's containers. It is a process of its own, so that lookups go on
// while flotillad restarts and a flood of queries cannot delay a heartbeat.

import { existsSync, readFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { messageOf } from "@flotilla/internal";
import { replaceFileSync } from "@flotilla/internal/node";
import { type Listeners, listen } from "./listeners.js";
import {
  type Acknowledgement,
  type Counts,
  type ServerSettings,
  type Update,
  WANTS_RECORDS,
} from "./protocol.js";
import { Responder } from "./responder.js";
import type { NameTable } from "./table.js";
import { withChanges } from "./table-changes.js";

/** How often a server without a daemon checks that it is still needed, in milliseconds. */
const CHECK_MS = 100;
/** The time that a replaced server has to finish forwarded queries, in milliseconds. */
const FINISH_MS = 5_000;

const settings = JSON.parse(process.argv[2] ?? "") as ServerSettings;
let responder: Responder | undefined;
let listeners: Listeners | undefined;
let table: NameTable | undefined;
let pids: readonly number[] = [];

/** The server listens only once it has names, because it takes over from one that has them. */
async function apply({ table: changes, cluster, pids: running = pids }: Update): Promise<void> {
  responder ??= new Responder(settings, () =>
    process.send?.(WANTS_RECORDS, undefined, {}, () => {}),
  );
  if (changes) {
    table = withChanges(table, changes);
    responder.setTable(table);
  }
  if (cluster) responder.setClusterRecords(cluster);
  pids = running;
  if (listeners !== undefined) return;
  listeners = await listen(responder, settings);
  try {
    replaceFileSync(settings.pidFile, `${process.pid}\n`, { mode: 0o666, isDurable: false });
  } catch {
    // A full disk must not stop lookups. The previous server keeps the TCP port.
  }
}

function isReplaced(): boolean {
  try {
    return Number(readFileSync(settings.pidFile, "utf8")) !== process.pid;
  } catch {
    return true;
  }
}

function exitWhenUnneeded(): void {
  if (!pids.some((pid) => existsSync(`/proc/${pid}`))) process.exit(0);
  if (!isReplaced()) return void setTimeout(exitWhenUnneeded, CHECK_MS);
  listeners?.retire();
  setTimeout(() => process.exit(0), FINISH_MS);
}

function counts(): Counts {
  const refused = Object.fromEntries(responder?.refused ?? []);
  for (const [source, count] of listeners?.refused ?? []) {
    refused[source] = (refused[source] ?? 0) + count;
  }
  return { overflowed: Object.fromEntries(listeners?.overflowed ?? []), refused };
}

function acknowledge(message: Acknowledgement): void {
  process.send?.(message, undefined, {}, () => message.error !== undefined && process.exit(1));
}

// Keeps the young generation small. On the command line, a flag would slow down the start.
setFlagsFromString("--semi-space-growth-factor=1");
process.title = "flotilla-dns";
process.on("message", (update: Update) => {
  apply(update).then(
    () => acknowledge({ counts: counts() }),
    (error: unknown) => acknowledge({ error: messageOf(error) }),
  );
});
process.on("disconnect", exitWhenUnneeded);
