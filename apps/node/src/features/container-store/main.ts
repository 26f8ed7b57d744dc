// The store's endpoint for a machine's containers. It is a process of its own, so that it serves them
// while flotillad restarts, and so that a flood of requests cannot delay a heartbeat.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { KvError, startTenantProxy, type TenantProxy } from "@flotilla/kv";
import type { ProxySettings, ProxyStarted } from "./protocol.js";

const CHECK_MS = 100;
/** The time that the previous proxy has to free the port. */
const TAKEOVER_MS = 5_000;

let settings: ProxySettings | undefined;
let proxy: TenantProxy | undefined;

async function listen(first: ProxySettings): Promise<void> {
  try {
    writeFileSync(first.pidFile, `${process.pid}\n`);
  } catch {
    // On a full disk the file is empty now, which the previous proxy also takes as its replacement.
  }
  for (const deadline = performance.now() + TAKEOVER_MS; ; await sleep(CHECK_MS / 2)) {
    try {
      const { pidFile: _pidFile, pids: _pids, ...options } = settings ?? first;
      proxy = await startTenantProxy(options);
      return;
    } catch (error) {
      if (!KvError.is(error) || error.code !== "unavailable" || performance.now() > deadline)
        throw error;
    }
  }
}

function isNeeded({ pids, pidFile }: ProxySettings): boolean {
  try {
    const isNewest = Number(readFileSync(pidFile, "utf8")) === process.pid;
    return isNewest && pids.some((pid) => existsSync(`/proc/${pid}`));
  } catch {
    return false;
  }
}

function report(message: ProxyStarted): void {
  process.send?.(message, undefined, {}, () => message.error !== undefined && process.exit(1));
}

process.title = "flotilla-store";
process.on("message", (next: ProxySettings) => {
  const isFirst = settings === undefined;
  settings = next;
  if (!isFirst) return proxy?.setEndpoints(next.endpoints);
  listen(next).then(
    () => report({}),
    (error: unknown) => report({ error: messageOf(error) }),
  );
});
process.on("disconnect", async () => {
  while (settings !== undefined && isNeeded(settings)) await sleep(CHECK_MS);
  await proxy?.stop();
  process.exit(0);
});
