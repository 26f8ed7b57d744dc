import { readText } from "@flotilla/client/internal";
import { CONFIRMATION_MS } from "../engine/failover/failure-detector.js";
import { NodeError } from "../errors.js";
import { limited } from "../limited.js";
import { type HostProbe, probeHost } from "../probe-host.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { sendJson } from "./http-errors.js";
import type { Peers } from "./peers.js";
import type { Router } from "./router.js";

/** The time that a witness gets to answer, besides its probe, in milliseconds. */
const ANSWER_MS = 2_000;

/** Adds the route by which a manager has this machine probe another one's host. */
export function hostProbeRoute(router: Router, view: ClusterView): void {
  router.on("GET /flotilla/v1/local/machines/:id/probe", async ({ response, parameters }) => {
    const id = parameters["id"] ?? "";
    // A worker follows only its peers' machine records.
    const api = (view.machines.get(id) ?? view.records.member.get(id))?.value.api;
    if (api === undefined) throw new NodeError("not-found", `there is no machine ${id}`);
    sendJson(response, 200, { result: await probeHost(api, CONFIRMATION_MS) });
  });
}

/** Has `witness` probe the host of `machine`. Never rejects. */
export async function probeThrough(
  peers: Peers,
  witness: string,
  machine: string,
  signal: AbortSignal,
): Promise<HostProbe> {
  try {
    const response = await peers.open(witness, {
      route: `GET /flotilla/v1/local/machines/${encodeURIComponent(machine)}/probe`,
      signal: limited(signal, CONFIRMATION_MS + ANSWER_MS),
    });
    const { result } = JSON.parse(await readText(response)) as { result?: unknown };
    return result === "up" || result === "silent" ? result : "unknown";
  } catch {
    return "unknown";
  }
}
