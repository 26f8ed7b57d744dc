import { expect, it } from "vitest";
import { loadUnit, parseUnitFile } from "../index.js";

function load(lines, name = "web@81.service") {
  return loadUnit(name, parseUnitFile(`[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${lines}\n`));
}

const plain = { host: "a.example", path: "/", port: 80, tls: "auto", strip: false, shared: false };

it.each([
  ["a.example 80", {}],
  ["A.Example./ 80 shared=yes", { shared: true }],
  ["a.example/api/v1/ 80 strip=yes", { path: "/api/v1", strip: true }],
  ["n%i.example 80%i tls=off", { host: "n81.example", port: 8081, tls: "off" }],
  ["*.a.example 80 tls=internal", { host: "*.a.example", tls: "internal" }],
  ["a.example 80 cert=c key=k", { tls: "secret", secrets: { cert: "c", key: "k" } }],
  ["a.example 80 cert=pem", { tls: "secret", secrets: { cert: "pem", key: "pem" } }],
])("reads Ingress=%s", (text, differences) => {
  const { unit, diagnostics } = load(`Ingress=${text}`);
  expect(diagnostics).toEqual([]);
  expect(unit.flotilla.ingress).toEqual([{ ...plain, ...differences }]);
});

it("collects lines until an empty one resets them", () => {
  const { unit } = load("Ingress=x 1\nIngress=\nIngress=a 1\nIngress=b 2");
  expect(unit.flotilla.ingress.map(({ host }) => host)).toEqual(["a", "b"]);
});

it("accepts a template whose host and port come from the instance", () => {
  expect(load("Ingress=%i.example 80%i", "web@.service").diagnostics).toEqual([]);
  expect(load("Ingress=%i.example %i", "web@.service").diagnostics).toEqual([]);
});

it.each([
  ["a.example", "has no port"],
  ["a.example:80", "is not a host name"],
  ["https://a.example 80", "is a URL"],
  ["10.0.0.1 80", "is not a host name"],
  ["{env.HOME}.example 80", "is not a host name"],
  ["a.*.example 80", "is not a host name"],
  ["bücher.example 80", "is not a host name"],
  ["%H.example 80", "%H"],
  ["a.example/api/* 80", "is not a path prefix"],
  ["a.example/{x} 80", "is not a path prefix"],
  ["a.example/a/../b 80", "is not a path prefix"],
  ["a.example 0", "is not a port"],
  ["a.example 80 b.example", "Unknown option"],
  ["a.example 80 tls=no", "Invalid value"],
  ["a.example 80 tls=off tls=auto", "twice"],
  ["a.example 80 key=k", "needs cert="],
  ["a.example 80 cert=/etc/a.pem", "Invalid value"],
  ["a.example 80 cert=c tls=off", "cannot be combined"],
  ["*.a.example 80 tls=acme", "wildcard"],
])("refuses Ingress=%s", (text, message) => {
  const { unit, diagnostics } = load(`Ingress=${text}`);
  expect(unit).toBeUndefined();
  expect(diagnostics).toMatchObject([
    { severity: "error", message: expect.stringContaining(message) },
  ]);
});
