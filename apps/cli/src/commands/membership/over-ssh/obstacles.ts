// Warnings about what keeps traffic from a server. The set-up changes none of it unless it is asked to.
import { connect } from "node:net";
import { WEB } from "./firewalls/firewall.js";
import type { FirewallPlan, Plan } from "./plan.js";

const PROBE_MS = 3_000;

/** Returns a warning for each firewall program, with the commands that each server needs. */
export function firewallWarnings(plans: readonly FirewallPlan[]): string[] {
  const names = new Set(plans.flatMap(({ changes }) => changes.map(({ firewall }) => firewall)));
  return [...names].flatMap((name) => [
    `warning: ${name} blocks ports that ingress or the other machines need. Add --open-ports, or run these commands as root:`,
    ...plans.flatMap(({ server, changes }) => {
      const own = changes.filter(({ firewall }) => firewall === name);
      if (own.length === 0) return [];
      return [`  on ${server.label}:`, ...own.map(({ command }) => `    ${command}`)];
    }),
  ]);
}

/** Returns a warning if a web server is there already. */
export function webServerWarning({ server, facts, servesIngress }: Plan): string[] {
  if (!servesIngress || facts.ca !== undefined || facts.webPorts.length === 0) return [];
  return [
    `${server.label}: warning: another program listens on port ${facts.webPorts.join(" and ")}, which ingress needs; ` +
      "to use ingress, stop it, or add --set ingress-http=127.0.0.1:8080 --set ingress-https=127.0.0.1:8443, " +
      'let it forward to port 8080, and give the routes tls: "off"',
  ];
}

/** Returns a warning if a firewall limits the logins to a server. */
export function limitWarning({ server, facts }: Plan): string[] {
  return facts.firewalls
    .flatMap((firewall) => firewall.loginWarning?.(facts.network.sshPort) ?? [])
    .map((warning) => `${server.label}: warning: ${warning}`);
}

/** Returns a warning if this computer cannot reach the ports of ingress. */
export async function closedWarning({ server, servesIngress }: Plan): Promise<string[]> {
  const host = servesIngress ? server.directHost : undefined;
  if (host === undefined) return [];
  const results = await Promise.all(WEB.ports.map((port) => isOpen(host, port)));
  const closed = WEB.ports.filter((_, i) => !results[i]);
  if (closed.length === 0) return [];
  return [
    `${server.label}: warning: a firewall blocks connections to port ${closed.join(" and ")}, which ingress needs; ` +
      "allow them on the server and at your provider",
  ];
}

/**
 * Caddy starts with the first route, so an open port refuses the connection. A reject rule gives
 * another error, such as EHOSTUNREACH. A name with several addresses gives an error for each.
 */
function isOpen(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port, timeout: PROBE_MS });
  return new Promise<boolean>((resolve) => {
    socket.on("connect", () => resolve(true)).on("timeout", () => resolve(false));
    socket.on("error", (error) => {
      const all: NodeJS.ErrnoException[] = error instanceof AggregateError ? error.errors : [error];
      resolve(all.some(({ code }) => code === "ECONNREFUSED"));
    });
  }).finally(() => socket.destroy());
}
