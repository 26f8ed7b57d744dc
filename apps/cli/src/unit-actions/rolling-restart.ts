import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  ClientError,
  type PutRollingRestart,
  type RollingRestartInfo,
} from "@flotilla/client";
import { withRetries } from "@flotilla/client/internal";

const POLL_MS = 200;

/** Starts a rolling restart, after one that an interrupted command has left running. */
export async function beginRestart(
  api: Client,
  name: string,
  request: PutRollingRestart,
): Promise<RollingRestartInfo> {
  try {
    return await api.putRollingRestart(name, request);
  } catch (error) {
    if (!ClientError.is(error) || error.reason !== "restart-in-progress") throw error;
    await waitForRestart(api, name);
    return api.putRollingRestart(name, request);
  }
}

/** Resolves when a rolling restart has ended. The cluster enforces its deadlines. */
async function waitForRestart(api: Client, name: string): Promise<void> {
  for (;;) {
    const restart = await withRetries(() => api.rollingRestart(name));
    if (restart.phase !== "running") return;
    await sleep(POLL_MS);
  }
}
