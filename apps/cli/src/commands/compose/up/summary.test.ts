import { expect, it } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { printSummary } from "./summary.js";

const WEB = {
  service: "web",
  unit: "shop-web@.service",
  content: "[Container]\nImage=localhost/shop-web\n[X-Flotilla]\nIngress=shop.localhost 8080\n",
  instances: [],
};

/** The summary for a caller that sees these proxies, and no state of their unit. */
async function summary(proxies, isLimited, services = [], routes = [], capabilities = ["ingress"]) {
  const { context, printed } = contextOf({
    machines: async () => [{ id: "m1", name: "first", capabilities }],
    states: async () => [],
    network: async () => ({ attachments: [] }),
    ingress: { info: async () => ({ routes, proxies }) },
  });
  await printSummary(context, { project: "shop", services, orphans: [] }, [WEB], { isLimited });
  return printed.join("\n");
}

it("does not expect a limited caller to see the states of Caddy's unit", async () => {
  expect(await summary([{ machine: "m1" }], true)).not.toContain("warning");
  expect(await summary([{ machine: "m1" }], false)).toContain("no machine runs Caddy");
  expect(await summary([], true)).toContain("no machine runs Caddy");
});

it("fails if the port of ingress is taken", async () => {
  const error = "ingress cannot listen on :80: the port is in use";
  const taken = { machine: "m1", error, errorCode: "ingress-port-taken" };
  await expect(summary([taken], false)).rejects.toMatchObject({
    message: `nothing serves the routes of shop: first: ${error}`,
    hint: expect.stringContaining("--accept unserved-route:shop"),
  });
  await expect(summary([taken], true)).rejects.toThrow("nothing serves");

  const otherFault = { ...taken, errorCode: "ingress-key-missing" };
  expect(await summary([otherFault], true)).toContain(`warning: first: ${error}`);
});

it("fails if no machine can run Caddy", async () => {
  await expect(summary([], false, [], [], [])).rejects.toThrow("no machine runs Caddy");
});

it.each([
  ["have loaded the routes", { loading: true }],
  ["have got a port that was just freed", { error: "in use", errorCode: "ingress-port-taken" }],
])("waits until the proxies %s", async (_, early) => {
  const answers = [early, early, {}];
  const { context } = contextOf({
    machines: async () => [{ id: "m1", name: "first", capabilities: ["ingress"] }],
    units: async () => [],
    states: async () => [],
    network: async () => ({ attachments: [] }),
    ingress: {
      info: async () => ({ routes: [], proxies: [{ machine: "m1", ...answers.shift() }] }),
    },
  });
  const plan = { project: "shop", services: [{ service: "web", action: "create" }], orphans: [] };
  await printSummary(context, plan, [WEB], { isLimited: true });
  expect(answers).toEqual([]);
});

it("names the command that gets a public name of the project a real certificate", async () => {
  const route = (host, owner, needsAcme) => ({
    host,
    owners: [owner],
    certificate: { state: "valid", needsAcme },
  });
  const others = [
    route("shop.localhost", WEB.unit),
    route("blog.example.com", "blog.service", true),
  ];
  const print = (routes) => summary([{ machine: "m1" }], true, [], routes);
  expect(await print(others)).not.toContain("acme");
  expect(await print([...others, route("shop.example.com", WEB.unit, true)])).toMatch(
    /certificate of shop.example.com, which .*\n.*run: flotilla ingress acme --directory letsencrypt\n/,
  );
});

it("does not call a project up if a container that only had to start has failed", async () => {
  const { context, printed } = contextOf({
    states: async () => [],
    network: async () => ({ attachments: [] }),
  });
  const containers = [
    { name: "db-1", status: "healthy" },
    { name: "migrate-1", status: "failed" },
  ];
  await printSummary(context, { project: "shop", services: [], orphans: [] }, [], { containers });
  expect(printed).toEqual(["Project shop was started, but migrate-1 failed."]);
});

it.each([
  [true, "Project shop is up."],
  [false, "Project shop is up to date."],
])("counts the removal of an orphan as a change (%s)", async (remove, text) => {
  const { context, printed } = contextOf({
    states: async () => [],
    network: async () => ({ attachments: [] }),
  });
  const plan = { project: "shop", services: [], orphans: [{ service: "old", remove }] };
  await printSummary(context, plan, [], {});
  expect(printed).toEqual([text]);
});

it("warns of a route that refuses all requests", async () => {
  const route = { host: "shop.localhost", path: "/", owners: [WEB.unit] };
  const print = (more) => summary([{ machine: "m1" }], true, [], [{ ...route, ...more }]);
  expect(await print({})).not.toContain("warning");
  expect(await print({ closed: "secret users is invalid" })).toContain(
    "warning: shop.localhost/ refuses all requests: secret users is invalid",
  );
});

it("fails if the secret of basic-auth has closed a route, unless that may be outdated", async () => {
  const closed = "secret users is invalid: line 1 has no bcrypt hash";
  const route = { host: "shop.localhost", path: "/", owners: [WEB.unit], closed };
  const print = (checked) =>
    summary([{ machine: "m1" }], true, [], [{ ...route, users: { secret: "users", checked } }]);
  await expect(print(true)).rejects.toMatchObject({
    code: "left-undone",
    hint: expect.stringMatching(/secret set users FILE.*--accept route-closed:shop.localhost\//),
  });
  expect(await print(false)).toContain("is up to date");
});
