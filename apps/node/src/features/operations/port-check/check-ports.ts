import { once } from "node:events";
import { createServer, isIPv4, type Server } from "node:net";
import { detectWireguard } from "@flotilla/network";
import { TUNNEL_PORTS } from "@flotilla/network/internal";
import { parseAddress } from "../../../address.js";
import type { Config } from "../../../config/options.js";
import type { Enrollment } from "../../../pki/enrollment.js";
import { requestManager } from "../../../pki/manager-client.js";
import { hostOf, type MachineAddresses } from "../../../pki/protocol.js";
import { accepts, listenUdp, portOf, sendRepeatedly } from "./probes.js";
import { HEARD, PORT_CHECK_ROUTE, type PortCheckRequest, type PortCheckResponse } from "./route.js";

/** A port that one machine cannot reach on another. */
export interface ClosedPort {
  readonly from: string;
  readonly to: string;
  readonly protocol: "TCP" | "UDP";
  readonly port: number;
}

/** The result for one manager. */
export interface PortCheck {
  readonly api: string;
  /** `untested` means that the manager did not answer the check, as when it is starting. */
  readonly outcome: "tested" | "untested" | "unreachable";
  readonly closed: readonly ClosedPort[];
}

/**
 * Tests the ports between this machine and each other manager, in both directions. If the daemon is
 * not running, this process listens in its place.
 */
export async function checkPorts(
  config: Config,
  enrollment: Enrollment,
  addresses: MachineAddresses,
): Promise<PortCheck[]> {
  const apis = enrollment.otherManagers.map(({ api }) => api);
  if (apis.length === 0) return [];
  const hasStore = enrollment.state.role === "manager" && !enrollment.state.externalStore;
  const served = [addresses.api, ...(hasStore ? [addresses.clientUrl, addresses.peerUrl] : [])];
  const storeListeners = hasStore ? [config["listen-client"], config["listen-peer"]] : [];
  const servers = await Promise.all([config["listen-api"], ...storeListeners].map(standIn));
  const udpPort = await tunnelPort(config);
  const udp = udpPort === undefined ? undefined : await listenUdp(udpPort);
  const heard = new Set<string>();
  udp?.on("message", (data) => {
    if (apis.includes(data.toString())) heard.add(data.toString());
  });

  async function checkWith(api: string): Promise<PortCheck> {
    if (!(await accepts(api))) return { api, outcome: "unreachable", closed: [] };
    const port = udp && isIPv4(hostOf(api)) ? udpPort : undefined;
    const datagram = (): string => `${addresses.api} ${heard.has(api) ? HEARD : "waiting"}`;
    using _ = port === undefined ? undefined : sendRepeatedly(hostOf(api), port, datagram);
    const request: PortCheckRequest = { api: addresses.api, udpPort: port };
    const answer = await requestManager<PortCheckResponse>(
      api,
      PORT_CHECK_ROUTE,
      enrollment.credentials,
      request,
    ).catch(() => undefined);
    if (answer === undefined) return { api, outcome: "untested", closed: [] };
    const inbound = { from: answer.name, to: `${config.name} (${addresses.ip})` };
    const outbound = { from: config.name, to: `${answer.name} (${hostOf(api)})` };
    const reached = await Promise.all(answer.listening.map(accepts));
    const tcp = (url: string) => ({ protocol: "TCP" as const, port: portOf(url) });
    const closed: ClosedPort[] = [
      // The machine may have been promoted while it was down.
      ...answer.closed
        .filter((url) => served.includes(url))
        .map((url) => ({ ...inbound, ...tcp(url) })),
      ...answer.listening
        .filter((_, i) => !reached[i])
        .map((url) => ({ ...outbound, ...tcp(url) })),
    ];
    if (port !== undefined && answer.gotDatagram !== undefined) {
      if (!heard.has(api)) closed.push({ ...inbound, protocol: "UDP", port });
      if (!answer.gotDatagram) closed.push({ ...outbound, protocol: "UDP", port });
    }
    return { api, outcome: "tested", closed };
  }

  try {
    return await Promise.all(apis.map(checkWith));
  } finally {
    udp?.close();
    await Promise.all(servers.map((server) => server && once(server.close(), "close")));
  }
}

/** Returns undefined if the address is in use, normally by the daemon. */
function standIn(address: string): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(parseAddress(address));
  return once(server, "listening").then(
    () => server,
    () => undefined,
  );
}

async function tunnelPort(config: Config): Promise<number | undefined> {
  if (!config.network || config["docker-engine"] !== "off") return undefined;
  const backend = config["network-backend"];
  if (backend !== "auto") return TUNNEL_PORTS[backend];
  return TUNNEL_PORTS[(await detectWireguard()) ? "wireguard" : "vxlan"];
}
