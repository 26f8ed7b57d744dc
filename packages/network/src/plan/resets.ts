// A client that only reads, as with BLPOP or LISTEN, sends no packet that could be answered with a
// reset. If its server has vanished without closing the connection, its own socket must be aborted.
import { contains, gatewayAddress } from "../addresses.js";
import { type HostState, localContainers } from "../state.js";

/** An open TCP connection, as its client addressed it. */
export interface Flow {
  readonly client: string;
  readonly clientPort: number;
  readonly server: string;
  readonly serverPort: number;
}

/** Sockets to abort in one network namespace. */
export interface Reset {
  /** The address of the container that has them. Undefined for the host. */
  readonly container: string | undefined;
  /** A filter of ss(8). */
  readonly filter: string;
}

/** A socket in another state has heard its server's FIN, or is still connecting and will retry. */
const WAITING_STATES = "state established state fin-wait-1 state fin-wait-2";

/** The kernel limits a filter to 64 KiB. */
const FLOWS_PER_FILTER = 200;

/** Returns the sockets of this host and its containers that are the clients of these flows. */
export function planResets(flows: readonly Flow[], state: HostState): Reset[] {
  const resets: Reset[] = [];
  for (const [container, own] of flowsByNamespace(flows, state)) {
    const sockets = own.map(({ client, clientPort, server, serverPort }) => {
      // A container with an address in a network's subnet translates its own source address.
      const source = container === undefined ? client : "0.0.0.0/0";
      return `( src ${source}:${clientPort} and dst ${server}:${serverPort} )`;
    });
    while (sockets.length > 0) {
      const batch = sockets.splice(0, FLOWS_PER_FILTER);
      resets.push({ container, filter: `${WAITING_STATES} ${batch.join(" or ")}` });
    }
  }
  return resets;
}

/** Leaves out the flows of containers that are gone or on other machines. */
function flowsByNamespace(
  flows: readonly Flow[],
  state: HostState,
): Map<Reset["container"], Flow[]> {
  const gateway = gatewayAddress(state.subnet);
  const groups = new Map<Reset["container"], Flow[]>([[undefined, []]]);
  for (const { address } of localContainers(state)) groups.set(address, []);

  for (const flow of flows) {
    const isContainer = flow.client !== gateway && contains(state.range, flow.client);
    groups.get(isContainer ? flow.client : undefined)?.push(flow);
  }
  return groups;
}
