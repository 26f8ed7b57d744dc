// A machine asks a manager to connect back to it. Meanwhile, both send datagrams to the other's tunnel
// port: the manager its API's URL, and the machine `heard` once that has arrived.

import { isIPv4 } from "node:net";
import { TUNNEL_PORTS } from "@flotilla/network/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { containerPathBetween } from "../../../state/membership/distant.js";
import type { MemberRecord } from "../../../state/membership/member-table.js";
import type { FeatureContext } from "../../feature.js";
import { accepts, listenUdp, PROBE_MS, sendRepeatedly } from "./probes.js";

export const PORT_CHECK_ROUTE = "POST /flotilla/v1/local/port-check";
export const HEARD = "heard";

/** The body of a request to {@link PORT_CHECK_ROUTE}. */
export interface PortCheckRequest {
  /** The caller's API URL. Its record may still have an earlier one. */
  readonly api: string;
  /** The tunnel port on which the caller listens. Without it, UDP is not tested. */
  readonly udpPort?: number | undefined;
}

/** The response of {@link PORT_CHECK_ROUTE}. */
export interface PortCheckResponse {
  readonly name: string;
  /** The caller's URLs that the manager cannot reach. */
  readonly closed: readonly string[];
  /** The manager's URLs that the caller must be able to reach. */
  readonly listening: readonly string[];
  /** Whether the caller's datagrams arrived. Absent if UDP was not tested. */
  readonly gotDatagram?: boolean | undefined;
}

const RequestSchema = v.object({
  api: v.string(),
  udpPort: v.optional(v.picklist(Object.values(TUNNEL_PORTS))),
});

/** Adds the route. It probes only the addresses in the caller's own member record. */
export function portCheckRoute(router: Router, { view, machineId, config }: FeatureContext): void {
  router.on(
    PORT_CHECK_ROUTE,
    async ({ request, response, caller }) => {
      const { api, udpPort } = checked(RequestSchema, await readJson(request));
      const own = view.records.member.get(machineId)?.value;
      const other = view.records.member.get(caller.machineId ?? "")?.value;
      if (own === undefined || other?.api !== api) {
        throw new NodeError("not-found", "the caller is not a member with this address");
      }
      const isManager = other.role === "manager";
      const theirs = [other.api, ...(isManager ? [other.clientUrl, other.peerUrl] : [])];
      const ours = [own.clientUrl, ...(isManager ? [own.peerUrl] : [])];
      // On a direct path through the underlay, containers need no tunnel of their own.
      const isDirect = containerPathBetween(view, machineId, caller.machineId ?? "") === "direct";
      const hasTunnel = udpPort !== undefined && config.network && isIPv4(other.ip) && !isDirect;
      const [reached, open, gotDatagram] = await Promise.all([
        Promise.all(theirs.map(accepts)),
        // A manager that has just joined does not run its store yet.
        Promise.all(ours.map(accepts)),
        hasTunnel ? exchangeDatagrams(own, other, udpPort) : undefined,
      ]);
      const closed = theirs.filter((_, i) => !reached[i]);
      const listening = ours.filter((_, i) => open[i]);
      sendJson<PortCheckResponse>(response, 200, {
        name: own.name,
        closed,
        listening,
        gotDatagram,
      });
    },
    { workers: true },
  );
}

async function exchangeDatagrams(
  own: MemberRecord,
  other: MemberRecord,
  port: number,
): Promise<boolean | undefined> {
  const socket = await listenUdp(port);
  if (socket === undefined) return undefined;
  using _ = sendRepeatedly(other.ip, port, () => own.api);
  let hasArrived = false;
  await new Promise<void>((resolve) => {
    setTimeout(() => setImmediate(resolve), PROBE_MS).unref();
    socket.on("message", (data) => {
      const [sender, state] = data.toString().split(" ");
      hasArrived ||= sender === other.api;
      if (sender === other.api && state === HEARD) resolve();
    });
  });
  socket.close();
  return hasArrived;
}
