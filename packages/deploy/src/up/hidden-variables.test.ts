import { expect, it } from "vitest";
import { findHiddenVariables, hiddenSettings } from "./hidden-variables.js";

const user = (service, more) => ({
  unit: `edge-${service}@.service`,
  project: "edge",
  service,
  access: "read",
  scope: "cluster",
  ...more,
});
const GRANTED = { granted: ["variables"] };
const INTERNAL = ["VIRTUAL_HOST", "NETWORK_ACCESS"];

/** Plans a service whose variables all come from an env_file. */
async function plan(names, users, { grants = [], otherReaders = [], changing = ["web"] } = {}) {
  const environment = Object.fromEntries(names.map((name) => [name, "its-value"]));
  const files = [{ isEnvironment: true, value: Buffer.from(JSON.stringify(environment)) }];
  const image = "docker.io/nginxproxy/nginx-proxy:1.6";
  const read = {
    project: { name: "site", services: { web: { environment } } },
    services: [{ service: "web", files, facts: {} }],
  };
  const api = {
    dockerSocket: { get: () => ({ users, grants, otherReaders }), plan: () => [] },
    unit: async (name) => ({ image: name === "edge-nginx@.service" ? image : "" }),
  };
  return hiddenSettings(await findHiddenVariables(api, read), changing);
}

it("refuses a site whose settings its proxy cannot read, and prints no value", async () => {
  const users = [user("proxy"), user("ci", { access: "host" }), user("own", { scope: "project" })];
  const [found] = await plan(["ACME_HOST", "NETWORK_ACCESS", "CUSTOM"], users);
  expect(found).toMatchObject({ name: "hidden-setting:web", class: "opens-access" });
  expect(found.message).toMatch(/cannot read ACME_HOST, NETWORK_ACCESS of web.*to everyone/);
  expect(found.hint).toMatch(/: flotilla docker socket edge\/proxy --grant variables$/);
  expect(JSON.stringify(found)).not.toContain("its-value");
});

it("refuses a hidden access rule before any proxy is deployed, unless that has its grant", async () => {
  expect(await plan(INTERNAL, [])).toHaveLength(1);
  expect(await plan(["VIRTUAL_HOST"], [])).toEqual([]);
  const grants = [{ project: "edge", service: "proxy", rights: ["variables"] }];
  expect(await plan(INTERNAL, [], { grants })).toEqual([]);
  expect(await plan(INTERNAL, [user("proxy", { scope: "project" })], { grants })).toHaveLength(1);
});

it("needs the grant for nginx-proxy itself, and for no other reader", async () => {
  const [found] = await plan(INTERNAL, [user("nginx"), user("acme", GRANTED), user("logs")]);
  expect(found.hint).toMatch(/: flotilla docker socket edge\/nginx --grant variables$/);
  expect(await plan(INTERNAL, [user("nginx", GRANTED), user("logs")])).toEqual([]);
  expect(await plan(INTERNAL, [user("custom", GRANTED), user("logs")])).toEqual([]);
});

it("lets a limited caller deploy once another project's proxy has the grant", async () => {
  const proxy = (isGranted) => ({ otherReaders: [{ isGranted, isProxy: true }] });
  const [found] = await plan(INTERNAL, [], proxy(false));
  expect(found.hint).toMatch(/: flotilla docker socket PROJECT\/SERVICE --grant variables$/);
  expect(await plan(INTERNAL, [], proxy(true))).toEqual([]);
});

it("is silent about an unchanged site, and about a service that is no site", async () => {
  expect(await plan(INTERNAL, [user("nginx")], { changing: [] })).toEqual([]);
  expect(await plan(["VIRTUAL_ENV", "NETWORK_ACCESS"], [user("nginx")])).toEqual([]);
});
