import { expect, it } from "vitest";
import { caddyConfig } from "./caddy-config.js";

function serverOf(hasIdleTimeouts: boolean) {
  const empty = { rules: [], certificates: new Map(), loggers: new Map(), settings: {}, paths: {} };
  return caddyConfig({ ...empty, http: ":80", traits: { hasIdleTimeouts } }).apps.http.servers.http;
}

it("turns off the timeouts for stalled transfers, unless Caddy would refuse those keys", () => {
  expect(serverOf(true)).toMatchObject({ read_idle_timeout: -1, write_idle_timeout: -1 });
  expect(Object.keys(serverOf(false)).join()).not.toContain("idle");
});
