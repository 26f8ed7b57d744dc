import { expect, it } from "vitest";
import { hostRulesOf, urlOf } from "./host-rules.js";

const urls = (labels, environment = {}) => hostRulesOf(labels, environment).map(urlOf).join(" ");
const router = (settings) =>
  Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [`traefik.http.routers.App.${key}`, value]),
  );

it.each([
  ["Host(`a.test`, `b.test`)", "http://a.test http://b.test"],
  ["(Host(`a.test`) || Host(`b.test`)) && Path(`/x`)", "http://a.test/x http://b.test/x"],
  ["Host(`a.test`) || (Host(`b.test`) && PathPrefix(`/x`))", "http://a.test http://b.test/x"],
  ["Host(`a.test`) && !PathPrefix(`/admin`)", "http://a.test"],
  ["!Host(`a.test`) || HostRegexp(`.+`) || Host(`*.test`)", ""],
  ["Host(`javascript:alert`) || Host(`a.test@b.test`) || Host(`<b>`)", ""],
])("reads Traefik's rule %s", (rule, expected) => {
  expect(urls(router({ rule }))).toBe(expected);
});

it.each([
  [{ tls: "true" }, "https"],
  [{ "tls.certResolver": "acme" }, "https"],
  [{ entryPoints: "web,websecure" }, "https"],
  [{ entrypoints: "insecure" }, "http"],
  [{ entrypoints: "https", tls: "false" }, "http"],
])("gives a router with %j the scheme %s", (settings, scheme) => {
  expect(urls(router({ rule: "Host(`a.test`)", ...settings }))).toBe(`${scheme}://a.test`);
});

it("finds no site of a container that Traefik ignores", () => {
  expect(urls({ "traefik.enable": "false", ...router({ rule: "Host(`a.test`)" }) })).toBe("");
});

it("reads the sites of Caddy and nginx-proxy", () => {
  const environment = { VIRTUAL_HOST: "c.test,d.test", LETSENCRYPT_HOST: "d.test" };
  expect(urls({ caddy_0: "a.test, http://b.test" }, environment)).toBe(
    "https://a.test http://b.test http://c.test https://d.test",
  );
});
