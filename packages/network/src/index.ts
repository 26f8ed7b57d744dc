export {
  allocateAddress,
  allocateInSubnet,
  allocateServiceAddress,
  allocateSubnet,
  chooseRange,
} from "./addresses.js";
export { NetworkError, type NetworkErrorCode, type NetworkErrorOptions } from "./errors.js";
export type { Run } from "./host/commands.js";
export { HostNetwork, type HostNetworkOptions } from "./host/host-network.js";
export { HostWatch } from "./host/host-watch.js";
export { Launcher } from "./host/launcher.js";
export { observeHost } from "./host/observe.js";
export { probePeer } from "./host/probe.js";
export { withoutRelay } from "./host/relays.js";
export { removeNetwork } from "./host/remove-network.js";
export { detectWireguard } from "./host/wireguard.js";
export type { ConnectOptions } from "./plan/connect.js";
export { planFirewall } from "./plan/firewall.js";
export { planStaleFlows } from "./plan/flows.js";
export type { Endpoint, Uplink } from "./plan/interfaces.js";
export {
  findClash,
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
