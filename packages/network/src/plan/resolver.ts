import { DNS_PORT, PREFIX } from "../names.js";

/** Docker's name server, which configurations of nginx and HAProxy often name. */
const DOCKER_RESOLVER = "127.0.0.11";

/**
 * Returns the nftables rules for a container's own namespace that send queries for Docker's name
 * server to the gateway. They need `route_localnet` on the container's interface.
 * With `loopback`, the gateway's queries to the container reach that address, as local ones.
 */
export function planResolver(address: string, gateway: string, loopback?: string): string {
  const dns = "meta l4proto { tcp, udp } th dport 53";
  const fromGateway = `ip saddr ${gateway} meta l4proto { tcp, udp } th dport`;
  const ownResolver = [
    "  chain own_resolver {",
    "    type nat hook prerouting priority -110;",
    `    ${fromGateway} ${DNS_PORT} dnat to ${loopback}:53`,
    "  }",
    "  chain own_resolver_source {",
    "    type nat hook input priority 90;",
    `    ip daddr ${loopback} ${fromGateway} 53 snat to 127.0.0.1`,
    "  }",
  ];
  return [
    `table ip ${PREFIX} {`,
    "  chain resolver {",
    "    type nat hook output priority -110;",
    `    ip daddr ${DOCKER_RESOLVER} ${dns} dnat to ${gateway}`,
    "  }",
    "  chain resolver_source {",
    "    type nat hook postrouting priority 90;",
    `    ip saddr 127.0.0.0/8 ip daddr ${gateway} ${dns} snat to ${address}`,
    "  }",
    ...(loopback === undefined ? [] : ownResolver),
    "}",
  ].join("\n");
}
