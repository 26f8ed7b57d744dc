import { json } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import type { MachinePath, PathIdentity } from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureContext } from "../feature.js";
import { copyKey } from "./copies.js";
import { identify } from "./routes/link-routes.js";

const PROBE_MS = 5_000;

/** Returns the path of a machine that a volume stands for, if it is a linked volume. */
export function linkOf({ records }: ClusterView, name: string): MachinePath | undefined {
  const home = records.volume.get(name)?.value;
  if (home === undefined) return undefined;

  const path = records.volumeCopy.get(copyKey({ name, id: home.id }, home.machine))?.value.path;
  return path === undefined ? undefined : { machine: home.machine, path };
}

/** Tells whether a machine reports that a path is missing. Returns false if it does not answer in time. */
export async function isPathMissing(
  { machineId, peers }: Pick<FeatureContext, "machineId" | "peers">,
  { machine, path }: MachinePath,
): Promise<boolean> {
  async function askMachine(): Promise<PathIdentity> {
    if (machine === machineId) return identify(path);
    const response = await peers.open(machine, {
      route: "POST /flotilla/v1/local/path-identity",
      body: { machine, path },
      signal: AbortSignal.timeout(PROBE_MS),
    });
    return (await json(response)) as PathIdentity;
  }

  // A path on a file server may hang, even on this machine.
  const timeout = setTimeout(PROBE_MS, undefined, { ref: false });
  const answer = await Promise.race([askMachine().catch(() => undefined), timeout]);
  return answer !== undefined && answer.identity === undefined;
}
