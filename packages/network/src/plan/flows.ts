import { contains } from "../addresses.js";
import { checkState, type HostState, localContainers } from "../state.js";

/** For more new UDP ports than this, one wider filter replaces a scan of the table for each port. */
const PORT_FILTERS_MAX = 16;

/**
 * Returns the filters of `conntrack -D` for the flows that a change of state leaves pointing at the
 * wrong place. NAT is decided at a flow's first packet, so they would stay wrong while packets arrive.
 */
export function planStaleFlows(before: HostState, after: HostState): string[] {
  checkState(before);
  checkState(after);
  const current = new Map(after.containers.map((container) => [container.address, container]));
  const filters: string[] = [];
  for (const { address } of before.containers) {
    if (current.has(address)) continue;
    filters.push(`--reply-src ${address}`);
    if (contains(before.subnet, address)) filters.push(`--orig-src ${address}`);
  }
  const services = new Map(after.services.map(({ address, backends }) => [address, backends]));
  for (const { address, backends } of before.services) {
    const kept = new Set(services.get(address));
    for (const backend of backends.filter((each) => !kept.has(each) && current.has(each))) {
      // A backend that is unhealthy or about to stop may finish its TCP connections. UDP flows never end.
      const protocol = current.get(backend)?.unreachable ? "" : "-p udp ";
      filters.push(`${protocol}--orig-dst ${address} --reply-src ${backend}`);
    }
  }
  // A client that sent to the port while it was closed has a flow without NAT.
  const published = udpPorts(before);
  const opened = [...udpPorts(after)].filter(([key]) => !published.has(key));
  if (opened.length > PORT_FILTERS_MAX) filters.push(`-p udp --orig-dst ${after.endpoint}`);
  else filters.push(...opened.map(([, port]) => `-p udp --orig-port-dst ${port}`));
  return filters;
}

/** Host ports, by `CONTAINER:PORT`. */
function udpPorts(state: HostState): Map<string, number> {
  const found = new Map<string, number>();
  for (const { address, ports = [] } of localContainers(state)) {
    for (const { host, count } of ports.filter(({ protocol }) => protocol === "udp")) {
      for (let port = host; port < host + count; port++) found.set(`${address}:${port}`, port);
    }
  }
  return found;
}
