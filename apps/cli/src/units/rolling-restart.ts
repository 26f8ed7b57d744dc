import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  ClientError,
  type PutRollingRestart,
  type RollingRestartInfo,
} from "@flotilla/client";
import { withRetries } from "../commands/compose/up/cluster-poller.js";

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
    if (!ClientError.is(error) || error.code !== "unit-differs") throw error;
    await followRestart(api, await api.rollingRestart(name));
    return api.putRollingRestart(name, request);
  }
}

/** Resolves when a rolling restart has ended. The cluster enforces its deadlines. */
export async function followRestart(
  api: Client,
  first: RollingRestartInfo,
  onRestarted?: (unit: RollingRestartInfo["units"][number]) => Promise<void>,
): Promise<RollingRestartInfo> {
  let info = first;
  while (info.phase === "running") {
    await sleep(POLL_MS);
    const before = info.units;
    info = await withRetries(() => api.rollingRestart(first.name));
    for (const [index, unit] of info.units.entries()) {
      if (unit.restarted && !before[index]?.restarted) await onRestarted?.(unit);
    }
  }
  return info;
}
