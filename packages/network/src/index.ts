export {
  allocateAddress,
  allocateInSubnet,
  allocateServiceAddress,
  allocateSubnet,
  chooseRange,
  contains,
  gatewayAddress,
  overlaps,
  serviceRange,
  widenRange,
} from "./addresses.js";
export { NetworkError, type NetworkErrorCode, type NetworkErrorOptions } from "./errors.js";
export { commandRunner, type Run } from "./host/commands.js";
export { ineffectiveDockerRules } from "./host/docker-user.js";
export { HostNetwork, type HostNetworkOptions } from "./host/host-network.js";
export { HostWatch } from "./host/host-watch.js";
export { Launcher } from "./host/launcher.js";
export { observeHost } from "./host/observe.js";
export { tablesBlockingInput } from "./host/other-firewalls.js";
export { probePacketSize, probePeer } from "./host/probe.js";
export { withoutRelay } from "./host/relays.js";
export { removeNetwork } from "./host/remove-network.js";
export { detectWireguard, generateWireguardKey, wireguardPublicKey } from "./host/wireguard.js";
export {
  DASHBOARD_PORT,
  DNS_OVERFLOW_PORT,
  DNS_PORT,
  STORE_PORT,
  TUNNEL_PORTS,
  vethName,
} from "./names.js";
export type { ConnectOptions } from "./plan/connect.js";
export { planFirewall } from "./plan/firewall.js";
export { planStaleFlows } from "./plan/flows.js";
export { type Endpoint, mainAddress, outwardEndpoint, type Uplink } from "./plan/interfaces.js";
export {
  findClash,
  foreignRoutes,
  type Link,
  type Observed,
  planLinks,
  planWireguard,
  type Route,
} from "./plan/links.js";
export type {
  Backend,
  Container,
  HostState,
  Pause,
  Peer,
  PublishedPorts,
  Service,
  Subnet,
} from "./state.js";
export { MTU_MIN } from "./state.js";
