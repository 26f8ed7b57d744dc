import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Connection, readText } from "@flotilla/client/internal";
import { expectMachine } from "../../../api/auth/managers.js";
import { PeerKey } from "../../../api/auth/peer-key.js";
import type { PeerAccess } from "../../../api/peers.js";
import { BackendFiles, readBackends } from "../proxy/backend-files.js";
import { loadConfig, readConfig } from "../proxy/caddy-admin.js";
import { bootstrapConfig } from "../proxy/caddy-config.js";
import { type ProxyPaths, proxyPaths } from "../proxy/caddy-unit.js";
import { BACKENDS_ROUTE, type CurrentBackends, type WatchdogSettings } from "./settings.js";
import { isStale, remainingBackends } from "./staleness.js";

const ANSWER_MS = 3_000;
const NEVER = new AbortController().signal;

/**
 * Closes the listeners of a Caddy whose backends are stale, so that clients turn to other machines.
 * If it has a site that no other machine serves, it only loses the stale backends. Only a manager with
 * a quorum can prove staleness, so a proxy that reaches none keeps serving. Resolves to true once the
 * daemon is in charge again.
 */
export async function checkProxy(settings: WatchdogSettings): Promise<boolean> {
  const paths = proxyPaths(settings.machineId);
  const closedMark = join(paths.watchdog, "closed");
  if (await isDaemonHealthy(settings)) {
    // A daemon that was only partitioned believes that its configuration is loaded. It restarts Caddy.
    const isStillClosed = existsSync(closedMark) && !(await isListening(paths));
    if (isStillClosed) process.kill(settings.caddyPid, "SIGTERM");
    await rm(closedMark, { force: true });
    return true;
  }

  if (!(await isListening(paths))) return false;
  const { folders, widerRoutes = {} } = await askManagers(settings);
  if (folders === undefined) return false;
  const own = await readBackends(paths.backends);
  const current = new Map(Object.entries(folders));
  if (!isStale(own, current)) return false;

  const remaining = remainingBackends(own, current, new Map(Object.entries(widerRoutes)));
  if (remaining !== undefined) {
    await new BackendFiles(paths.backends, 0).update(remaining);
    return false;
  }
  await writeFile(closedMark, "");
  await loadConfig(paths.adminSocket, JSON.stringify(bootstrapConfig(paths)), NEVER);
  return false;
}

async function isListening({ adminSocket }: ProxyPaths): Promise<boolean> {
  const { apps } = await readConfig(adminSocket, NEVER);
  return apps?.http !== undefined;
}

async function isDaemonHealthy({ apiSocket }: WatchdogSettings): Promise<boolean> {
  const connection = new Connection({ endpoints: [`unix://${apiSocket}`], timeoutMs: ANSWER_MS });
  try {
    await readText(await connection.open({ method: "GET", path: "/health" }));
    return true;
  } catch {
    return false;
  }
}

/** Returns the first answer. A manager without a quorum gives none, and neither does one of 0.7.0. */
async function askManagers({ machineId, managers }: WatchdogSettings): Promise<CurrentBackends> {
  for (const manager of managers) {
    const answer = await askManager(manager, machineId).catch(() => undefined);
    if (answer !== undefined) return answer;
  }
  return {};
}

async function askManager(manager: PeerAccess, machineId: string): Promise<CurrentBackends> {
  const { id, api, tls, isEnrolled, peerKey } = manager;
  const [method = "", path = ""] = `${BACKENDS_ROUTE}?machine=${machineId}`.split(" ");
  const expected = isEnrolled ? { checkServerIdentity: expectMachine(id) } : {};
  const connection = new Connection({
    endpoints: [api],
    tls: { ...tls, ...expected },
    headers: peerKey ? { authorization: new PeerKey(peerKey).sign(method, path) } : {},
    timeoutMs: ANSWER_MS,
  });
  return JSON.parse(await readText(await connection.open({ method, path })));
}
