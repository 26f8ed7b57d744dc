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
  ["*.a.example 80 tls=acme", { host: "*.a.example", tls: "acme" }],
  ["a.example redirect=https://b.example/", { port: 0, redirect: "https://b.example" }],
  [
    "a.example 80 basic-auth=users allow=10.0.0.0/8,192.0.2.1,2001:DB8::/32",
    { basicAuth: "users", allow: ["10.0.0.0/8", "192.0.2.1/32", "2001:db8::/32"] },
  ],
  [
    "a.example 80 forward-auth=sso@.service:9091/check?a=b auth-headers=A,B sign-in=/in",
    {
      forwardAuth: {
        unit: "sso@.service",
        port: 9091,
        uri: "/check?a=b",
        headers: ["A", "B"],
        signIn: "/in",
      },
    },
  ],
  ['a.example 80 "header=A: b=c; {d}"', { headers: [["A", "b=c; {d}"]] }],
  [
    "a.example 80 max-body=1.5MB compress=yes affinity=yes protocol=h2c",
    { maxBody: 1_572_864, compress: true, affinity: true, protocol: "h2c" },
  ],
  ["a.example 80 max-body=100 compress=no protocol=http", { maxBody: 100 }],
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
  ["a.example basic-auth=users", "has no port"],
  ["a.example redirect=b.example", "Invalid value"],
  ["a.example redirect=https://b.example/{env.HOME}", "Invalid value"],
  ["a.example redirect=https://b.example compress=yes", "cannot be combined"],
  ["a.example 80 basic-auth=", "Invalid value"],
  ["a.example 80 basicauth=users", "Unknown option"],
  ["a.example 80 allow=", "Invalid value"],
  ["a.example 80 allow=10.0.0.0/33", "Invalid value"],
  ["a.example 80 allow=010.0.0.1", "Invalid value"],
  ["a.example 80 allow=10.0.0", "Invalid value"],
  ["a.example 80 allow=1::2::3", "Invalid value"],
  ["a.example 80 forward-auth=sso:80/x", "Invalid value"],
  ["a.example 80 forward-auth=sso.service:80/{env.HOME}", "Invalid value"],
  ["a.example 80 auth-headers=Remote-User", "needs forward-auth="],
  ["a.example 80 header=Content-Length:1", "Invalid value"],
  ['a.example 80 "header=A:b\\nC: d"', "Invalid value"],
  ["a.example 80 header=A:b header=a:c", "twice"],
  ["a.example 80 max-body=0", "Invalid value"],
])("refuses Ingress=%s", (text, message) => {
  const { unit, diagnostics } = load(`Ingress=${text}`);
  expect(unit).toBeUndefined();
  expect(diagnostics).toMatchObject([
    { severity: "error", message: expect.stringContaining(message) },
  ]);
});
