import type { PutDashboardResult } from "@flotilla/client";
import type { Context } from "../../command-context.js";

/** Prints what to enter in the user's own proxy, through which the dashboard is now exposed. */
export async function showOwnProxy(
  { output, warn }: Context,
  { host, upstream, caFile, warnings }: PutDashboardResult,
): Promise<void> {
  const url = `https://${host}/ui/`;
  const trust = upstream?.startsWith("https:")
    ? [`              Trust its certificate${caFile ? `; the CA is in ${caFile}` : ""}`]
    : [];
  const lines = [
    "Add this site to your proxy:",
    `  Address:    https://${host}`,
    `  Upstream:   ${upstream}`,
    ...trust,
    "  WebSockets: on",
    "  Headers:    none to add; leave Authorization and Origin as they are, so use no basic auth",
    "Traefik and Caddy pass WebSockets by default. For nginx, put this in location /:",
    ...nginxSettings(upstream ?? "").map((line) => `  ${line}`),
    "Then run flotilla dashboard for a login link. To undo this, run flotilla dashboard unexpose.",
  ];
  await output.show({ host, url, upstream, caFile }, () => `${lines.join("\n")}\n`);
  for (const warning of warnings) warn(warning);
}

function nginxSettings(upstream: string): string[] {
  return [
    `proxy_pass ${upstream};`,
    "proxy_http_version 1.1;",
    "proxy_set_header Upgrade $http_upgrade;",
    "proxy_set_header Connection $http_connection;",
    // A restart answers only when the service has stopped and started.
    "proxy_read_timeout 5m;",
  ];
}
