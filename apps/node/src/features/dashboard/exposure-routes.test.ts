import { once } from "node:events";
import { createServer } from "node:net";
import { createClient } from "@flotilla/client";
import { withPins } from "@flotilla/client/internal";
import { freePorts, waitFor } from "@flotilla/test-support";
import { pino } from "pino";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { serve } from "../../../test/support/serve.js";
import { FLEET_PREFIXES, fleetApi } from "../../api/fleet/fleet-api.js";
import { rolloutRoutes } from "../../api/rollout-routes.js";
import { Router } from "../../api/router.js";
import { tokenRoutes } from "../../api/token-routes.js";
import { unitRoutes } from "../../api/unit-routes.js";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import { putOp, Registry } from "../../state/writes/registry.js";
import { ClusterRoutes, dashboardUnit } from "../ingress/index.js";
import { ingressResolver } from "../ingress/resolver.js";
import { unitFence } from "../ingress/route-fence.js";
import { exposureRoutes } from "./exposure-routes.js";
import { loginRoutes } from "./login-routes.js";
import { ProxyListener } from "./own-proxy/listener.js";
import { reservedHostResolver } from "./own-proxy/reserved-host.js";

const LOGIN = {
  name: "login",
  role: "admin",
  hash: "",
  createdAt: 0,
  login: { stage: "session", maker: { name: "root" } },
};
const CONTENT = dashboardUnit({ host: "other.test", tls: "auto", scheme: "https" });

/** Starts an API whose dashboard is at a.test, with a login, an unused link and a token. */
async function startExposed() {
  const state = await startImageState("m1");
  const { view, models, put } = state;
  const capabilities = ["ingress", "network"];
  const api = "https://127.0.0.1:1";
  await put("machine", "m1", { ...view.machines.get("m1").value, api, capabilities });
  const routes = new ClusterRoutes(view, models);
  const fence = unitFence({ ...state, routes, reserved: () => [] });
  const resolvers = [
    Object.assign(ingressResolver(view, routes), { fence }),
    reservedHostResolver(view),
  ];
  const network = { onGateway: (listen) => listen("127.0.0.1") };
  const [port] = await freePorts(1);
  const listener = new ProxyListener({ ...state, log: pino({ level: "silent" }) }, network, port);
  onTestFinished(() => listener.close());
  const reader = { info: () => ({}) };
  const ingress = { findPortObstacle: vi.fn(async () => undefined) };
  const own = { ingress, listener, config: {} };
  const parts = {
    ...state,
    ...own,
    registry: new Registry(state),
    resolvers,
    reader,
    scheme: "https",
  };
  const router = new Router();
  for (const add of [exposureRoutes, loginRoutes, tokenRoutes, unitRoutes, rolloutRoutes]) {
    add(router, parts);
  }
  const fleet = fleetApi({
    ...parts,
    replacements: { whenPrepared: (_unit, _file, _signal, write) => write() },
    unavailable: () => undefined,
  });
  for (const prefix of FLEET_PREFIXES) router.mount(prefix, fleet);
  const { url } = await serve(router);
  const admin = createClient({ endpoints: [url] });

  await put("token", "phone", LOGIN);
  await admin.dashboard.createLink();
  await admin.createToken({ name: "ci", role: "deploy" });
  await admin.dashboard.expose({ host: "a.test" });
  const kinds = () => [...view.tokens.values()].map(({ value }) => value.login?.stage ?? "token");
  return { ...state, routes, ingress, listener, port, url, admin, kinds };
}

describe.each([
  ["removing", ({ dashboard }) => dashboard.unexpose()],
  ["changing", ({ dashboard }) => dashboard.expose({ host: "b.test" })],
  ["moving to a proxy", ({ dashboard }) => dashboard.expose({ host: "b.test", via: "external" })],
])("%s the dashboard's host name", (_, leave) => {
  it("revokes links and logins in the same transaction", async () => {
    const { admin, view, kinds } = await startExposed();
    const before = view.revision;
    await leave(admin);
    expect(kinds()).toEqual(["token"]);
    expect(view.revision).toBe(before + 1);
  });

  it("revokes more logins than one transaction holds before the name goes", async () => {
    const { admin, store, keys, view, kinds } = await startExposed();
    for (const batch of ["a", "b", "c"]) {
      const ids = Array.from({ length: 100 }, (_, index) => batch + index);
      const success = ids.map((id) => putOp(keys.token(id), JSON.stringify(LOGIN)));
      await view.reaches((await store.txn({ compare: [], success })).revision);
    }
    const unit = view.units.get(DASHBOARD_UNIT);
    const withoutName = new Set();
    view.onChange(() => {
      if (view.units.get(DASHBOARD_UNIT) !== unit) withoutName.add(kinds().join());
    });
    await leave(admin);
    expect([...withoutName]).toEqual(["token"]);
  });

  it("revokes a login that was made during the request", async () => {
    const { admin, store, put, kinds } = await startExposed();
    const txn = store.txn.bind(store);
    const spy = vi.spyOn(store, "txn").mockImplementation(async (request) => {
      if (request.success.length > 2) {
        spy.mockRestore();
        await put("token", "late", LOGIN);
      }
      return txn(request);
    });
    await leave(admin);
    expect(kinds()).toEqual(["token"]);
  });
});

it("keeps logins unless a host name is given up, and reports it otherwise", async () => {
  const { admin, put, kinds } = await startExposed();
  const { dashboard } = admin;
  const same = await dashboard.expose({ host: "A.test", tls: "internal" });
  expect(same.warnings.join()).not.toContain("revoked");
  await admin.put("app.service", { content: CONTENT, desired: "inactive" });
  await expect(dashboard.expose({ host: "other.test" })).rejects.toThrow("already served");
  expect(kinds()).toEqual(["session", "link", "token"]);

  const { warnings } = await dashboard.expose({ host: "b.test" });
  expect(warnings).toContain("Removed a.test, and revoked all login links and logins.");
  await dashboard.unexpose();
  await put("token", "phone", LOGIN);
  await dashboard.unexpose();
  expect(kinds()).toEqual(["token", "session"]);
});

it("changes nothing if ingress has no ports, and offers no address that is not served", async () => {
  const { admin, view, ingress, put } = await startExposed();
  const owner = { address: ":80", description: "proxy.service", via: "proxy.service" };
  ingress.findPortObstacle.mockResolvedValue({ owner });
  const { revision } = view;
  await expect(admin.dashboard.expose({ host: "b.test" })).rejects.toMatchObject({
    hint: expect.stringContaining("flotilla dashboard expose b.test --via proxy.service"),
  });
  await view.refresh();
  expect(view.revision).toBe(revision);

  const problemWith = async (more: object) => {
    await put("ingressProxy", "m1", { http: ":80", https: ":443", ...more });
    return (await admin.dashboard.info()).problem;
  };
  expect((await admin.dashboard.info()).problem).toBe("no machine runs Caddy");
  const problem = { code: "ingress-port-taken", message: "taken", hint: "" };
  expect(await problemWith({ problem })).toBe("taken");
  expect(await problemWith({})).toBe("it has no certificate yet");
});

describe("the user's own proxy", () => {
  const PROXY = "[Container]\nImage=localhost/a\nNetwork=web\n";

  it("replaces the route of ingress and the reverse, and keeps the logins of that name", async () => {
    const { admin, view, put, kinds } = await startExposed();
    await put("unit", "proxy.service", { content: PROXY, hash: "p" });
    await put("subnet", "m1", { subnet: "10.210.3.0/24" });
    expect(await admin.dashboard.expose({ host: "A.test:443", via: "proxy.service" })).toEqual({
      host: "a.test",
      upstream: "http://10.210.3.1:580",
      warnings: [],
    });
    expect(view.units.has(DASHBOARD_UNIT)).toBe(false);
    expect((await admin.dashboard.info()).problem).toBe("its proxy is not running");

    await admin.dashboard.expose({ host: "a.test", tls: "auto" });
    expect(view.records.dashboardProxy.size).toBe(0);
    expect(kinds()).toEqual(["session", "link", "token"]);
  });

  it("stays with a new host name, as does the source of the certificate", async () => {
    const { admin, view } = await startExposed();
    await admin.dashboard.expose({ host: "a.test", tls: "internal" });
    await admin.dashboard.expose({ host: "b.test" });
    expect(view.units.get(DASHBOARD_UNIT).value.content).toContain("b.test 1 tls=internal");
    await admin.dashboard.expose({ host: "b.test", via: "external" });
    expect(await admin.dashboard.expose({ host: "c.test" })).toHaveProperty("upstream");
    expect(view.units.has(DASHBOARD_UNIT)).toBe(false);
  });

  it.each(["other.test", "other.test:8443"])("shares %s with no route", async (host) => {
    const { admin, view } = await startExposed();
    const addRoute = () => admin.put("app.service", { content: CONTENT, desired: "inactive" });
    const expose = () => admin.dashboard.expose({ host, via: "external" });
    await addRoute();
    await expect(expose()).rejects.toThrow("other.test is already served by app.service");
    expect(view.records.dashboardProxy.size).toBe(0);

    await admin.destroy("app.service");
    await expose();
    await expect(addRoute()).rejects.toThrow("other.test is the dashboard's host name");
    await admin.dashboard.unexpose();
    await addRoute();
  });

  it("reports that another program has the port of its upstream", async () => {
    const { admin, view, listener, port, put } = await startExposed();
    await put("unit", "proxy.service", { content: PROXY, hash: "p" });
    await put("subnet", "m1", { subnet: "127.0.0.0/24" });
    const running = { hash: "p", launched: true, load: "loaded", active: "active", sub: "running" };
    await put("state", "proxy.service/m1", { ...running, mainPid: 1, restarts: 0, changedAt: 0 });
    const expose = () => admin.dashboard.expose({ host: "a.test", via: "proxy.service" });
    const other = createServer();
    onTestFinished(() => void other.close());
    await once(other.listen(port, "127.0.0.1"), "listening");
    await expect(expose()).rejects.toThrow("another program listens on port 580");
    expect(view.records.dashboardProxy.size).toBe(0);

    // After a reboot, the other program may start first.
    await put("dashboardProxy", "cluster", { host: "a.test", via: "proxy.service" });
    listener.start({ createPlainListener: () => createServer() });
    await waitFor("the failure", () => listener.hasFailed);
    expect((await admin.dashboard.info()).problem).toContain("cannot listen on port");

    await once(other.close(), "close");
    await expose();
    await waitFor("the listener", () => !listener.hasFailed);
    expect((await admin.dashboard.info()).problem).toBeUndefined();
    // Its own listener is no obstacle.
    await expose();
  });

  it("stores nothing for a proxy that could not work", async () => {
    const { admin, view, put } = await startExposed();
    const confined = withPins(PROXY, { [CONFINED_PIN]: "required" });
    await put("unit", "tenant.service", { content: confined, hash: "t" });
    await put("unit", "new.service", { content: PROXY, hash: "n" });
    const { revision } = view;
    for (const [request, message] of [
      [{ via: "proxy/traefik" }, "no such service or unit exists"],
      [{ via: "http://proxy" }, "must be PROJECT/SERVICE"],
      [{ via: "tenant.service" }, "a limited credential has deployed it"],
      [{ via: "new.service" }, "it has no network address yet"],
      [{ via: "external", tls: "acme" }, "tls cannot be combined with via"],
      [{ via: "external", host: "b.test:65536" }, "must be a valid host name and port"],
      [{ host: "b.test:8443" }, "without a port"],
    ]) {
      await expect(admin.dashboard.expose({ host: "b.test", ...request })).rejects.toThrow(message);
    }
    expect(view.revision).toBe(revision);
  });
});

it("removes a damaged unit", async () => {
  const { admin, view, put, kinds } = await startExposed();
  await put("unit", DASHBOARD_UNIT, { content: 1 });
  await admin.dashboard.unexpose();
  expect(view.unreadableRecords()).toEqual([]);
  expect(kinds()).toEqual(["token"]);
});

it("refuses the unit on the other routes that write or destroy units", async () => {
  const { url, admin } = await startExposed();
  const options = [{ section: "Service", name: "ExecStart", value: "/bin/true" }];
  const file = { content: CONTENT, desired: "inactive", replace: true };
  for (const [method, path, body] of [
    ["PUT", `flotilla/v1/units/${DASHBOARD_UNIT}`, file],
    ["PUT", "flotilla/v1/units/flotilla-ingress-dashboard.container", file],
    ["PUT", `flotilla/v1/rollouts/${DASHBOARD_UNIT}`, { content: CONTENT }],
    ["PUT", `fleet/v1/units/${DASHBOARD_UNIT}`, { options }],
    ["DELETE", `flotilla/v1/units/${DASHBOARD_UNIT}`],
    ["DELETE", `fleet/v1/units/${DASHBOARD_UNIT}`],
  ]) {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${url}/${path}`, { method, headers, body: JSON.stringify(body) });
    expect(await response.text(), path).toContain("its name is reserved");
    expect(response.status, path).toBe(403);
  }
  expect((await admin.dashboard.info()).host).toBe("a.test");
});

it("ignores a limited caller's unit that is stored under the name", async () => {
  const { admin, routes, put } = await startExposed();
  expect(routes.backends(routes.table().routes[0])).toHaveLength(1);
  const content = withPins(CONTENT, { [CONFINED_PIN]: "required" });
  await put("unit", DASHBOARD_UNIT, { content, hash: "theirs" });
  expect(await admin.dashboard.info()).toEqual({});
  expect(routes.backends(routes.table().routes[0])).toEqual([]);
});
