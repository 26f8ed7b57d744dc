// The set-up compares a connection's source at both of its ends. If they agree, it has arrived at the
// right server, and through no NAT.
import { readFile } from "node:fs/promises";
import type { ProbeResult } from "@flotilla/client";
import { neighbourOf, tcpConnections } from "@flotilla/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import { tryConnect } from "./probes.js";

/** The caller has this long to look for the connection at its other end. */
const HOLD_MS = 15_000;

const RequestSchema = v.object({
  address: v.pipe(v.string(), v.ipv4("must be an IPv4 address")),
  port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
  client: v.optional(v.string()),
});

/** Adds the route by which an admin makes this machine connect to a server. */
export function probeRoute(router: Router): void {
  router.on("POST /flotilla/v1/probes", async ({ request, response }) => {
    const { address, port, client } = checked(RequestSchema, await readJson(request));
    const connections = tcpConnections(`${await readTable("tcp")}${await readTable("tcp6")}`);
    const hasClient = connections.some(({ remote }) => remote === client);

    const socket = await tryConnect(address, port);
    const source = socket && `${socket.localAddress}:${socket.localPort}`;
    if (socket) setTimeout(() => socket.destroy(), HOLD_MS).unref();
    socket?.unref();

    const neighbour = neighbourOf(await readTable("arp"), address);
    const result = { ...(source && { source }), ...(neighbour && { neighbour }), hasClient };
    sendJson<ProbeResult>(response, 200, result);
  });
}

/** A kernel without IPv6 has no tcp6. */
function readTable(name: string): Promise<string> {
  return readFile(`/proc/net/${name}`, "utf8").catch(() => "");
}
