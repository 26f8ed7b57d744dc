export {
  type DiscoveryService,
  type DiscoveryServiceOptions,
  startDiscoveryService,
} from "./bootstrap/discovery-service.js";
export { readConfig, watchConfig } from "./config.js";
export { type DnsServer, type DnsServerOptions, startDnsServer } from "./dns/dns-server.js";
export { DiscoveryError, type DiscoveryErrorCode } from "./errors.js";
export type * from "./key-value.js";
export { instanceKey, instanceLabel, servicePrefix } from "./keys.js";
export type { Endpoint, Protocol, ServiceConfig } from "./record.js";
export { type Registration, register } from "./register.js";
export type { RegisterOptions } from "./register-options.js";
export { type ResolveOptions, resolve } from "./resolve.js";
export { type ServiceSnapshot, type WatchServiceOptions, watchService } from "./watch-service.js";
