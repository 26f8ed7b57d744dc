// Makes a server or a machine connect to another. If both ends of the connection show the same
// source, it has arrived at the right host, and through no NAT.
import { type Client, ClientError, type PostProbe, type ProbeResult } from "@flotilla/client";
import { neighbourOf, tcpConnections } from "@flotilla/internal";
import PROBE from "./scripts/probe.sh?raw";
import { quote, type Server } from "./server.js";

/** Connects to a TCP port. Returns undefined on a machine of a release that cannot, and has no underlay. */
export type Probe = (request: PostProbe) => Promise<ProbeResult | undefined>;

/** Returns the probe of the machine that answers a client's requests. */
export function probeThrough({ membership }: Client): Probe {
  return (request) =>
    membership.probe(request).catch((error: unknown) => {
      if (ClientError.is(error) && error.status === 404) return undefined;
      throw error;
    });
}

/** Probes from a server. It needs only bash there. */
export async function probeFrom(
  server: Pick<Server, "run">,
  { address, port, client }: PostProbe,
): Promise<ProbeResult> {
  const script = `address=${quote(address)} port=${quote(String(port))}\n${PROBE}`;
  const output = await server.run("test a connection", script);
  const connections = tcpConnections(output);
  const [, socket] = /^socket:\[(\d+)\]$/m.exec(output) ?? [];
  const source = connections.find(({ inode }) => inode === socket)?.local;
  const neighbour = neighbourOf(output, address);
  const hasClient = connections.some(({ remote }) => remote === client);
  return { ...(source && { source }), ...(neighbour && { neighbour }), hasClient };
}

/** Tells whether a server has a connection from `ADDRESS:PORT`. */
export async function hasClient(server: Pick<Server, "run">, client: string): Promise<boolean> {
  return (await probeFrom(server, { address: "", port: 0, client })).hasClient;
}
