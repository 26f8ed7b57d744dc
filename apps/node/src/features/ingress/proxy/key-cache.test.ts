import { expect, it } from "vitest";
import { caddyConfig } from "./caddy-config.js";
import { proxyPaths } from "./caddy-unit.js";
import { KeyCache } from "./key-cache.js";

it("keeps the keys of an adopted Caddy while no manager answers", async () => {
  const certificates = new Map([
    ["a.test", { chain: "chain a", key: "key a" }],
    ["b.test", { chain: "chain b", key: "key b" }],
  ]);
  const cache = new KeyCache(() => Promise.reject(new Error("unreachable")));
  const input = { paths: proxyPaths("m"), https: ":443", rules: [], settings: {}, traits: {} };
  cache.adopt(caddyConfig({ ...input, certificates, loggers: new Map() }));
  const result = await cache.resolve([
    ["a.test", { chain: "chain a", key: { id: "a" } }],
    ["b.test", { chain: "renewed", key: { id: "b" } }],
  ]);
  expect(result).toEqual({
    pairs: certificates,
    error: "cannot get the private key for b.test: unreachable",
  });
});
