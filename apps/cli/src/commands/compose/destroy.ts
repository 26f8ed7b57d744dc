import type { Client } from "@flotilla/client";
import { CliError } from "../../errors.js";
import { destroyUnits } from "./deployed.js";
import { STOP_MS } from "./stop-containers.js";
import type { ClusterPoller } from "./up/cluster-poller.js";

/** Destroys units, and waits until no machine has them or the `others`. */
export async function destroyAndWait(
  api: Client,
  names: readonly string[],
  poller: ClusterPoller,
  { others = [], timeoutMs = 0 }: { others?: readonly string[]; timeoutMs?: number } = {},
): Promise<void> {
  const awaited = new Set([...names, ...others]);
  await destroyUnits(api, names);
  const deadline = performance.now() + STOP_MS + timeoutMs;
  while (awaited.size > 0) {
    const left = (await poller.next()).states.find(({ name }) => awaited.has(name));
    if (left === undefined) return;
    if (performance.now() < deadline) continue;
    throw new CliError(`timed out waiting for ${left.name} to stop`, {
      code: "timeout",
      hint: "run the command again to remove the remaining services",
    });
  }
}
