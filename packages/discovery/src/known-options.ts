// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { DiscoveryServiceOptions } from "./bootstrap/discovery-service.js";
import type { GrpcResolverOptions } from "./clients/grpc.js";
import type { DnsServerOptions } from "./dns/dns-server.js";
import type { RegisterOptions } from "./register-options.js";
import type { ResolveOptions } from "./resolve.js";
import type { WatchServiceOptions } from "./watch-service.js";

export const DISCOVERY_SERVICE_OPTIONS: KnownOptions<DiscoveryServiceOptions> = {
  host: true,
  port: true,
  onMember: true,
};

export const RESOLVE_OPTIONS: KnownOptions<ResolveOptions> = { domain: true, signal: true };

export const WATCH_SERVICE_OPTIONS: KnownOptions<WatchServiceOptions> = {
  signal: true,
  domain: true,
};

export const DNS_SERVER_OPTIONS: KnownOptions<DnsServerOptions> = {
  host: true,
  port: true,
  domain: true,
  forward: true,
  negativeTtlSeconds: true,
  connectionsMax: true,
  idleMs: true,
};

export const REGISTER_OPTIONS: KnownOptions<RegisterOptions> = {
  service: true,
  id: true,
  host: true,
  port: true,
  protocol: true,
  priority: true,
  weight: true,
  ttlSeconds: true,
  targetStrip: true,
  text: true,
  config: true,
  domain: true,
  check: true,
  onRegistered: true,
  onLost: true,
  signal: true,
};

export const GRPC_RESOLVER_OPTIONS: KnownOptions<GrpcResolverOptions> = {
  scheme: true,
  domain: true,
};
