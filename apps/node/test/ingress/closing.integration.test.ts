import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { freePorts, waitFor } from "@flotilla/test-support";
import { canWriteToRun } from "@flotilla/test-support/abilities";
import { pino } from "pino";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ClusterRoutes } from "../../src/features/ingress/cluster-routes.js";
import { loginController } from "../../src/features/ingress/controller/login-controller.js";
import { revocationController } from "../../src/features/ingress/controller/revocation-controller.js";
import { ingressFindings } from "../../src/features/ingress/findings.js";
import { HostServers } from "../../src/features/ingress/ports/host-servers.js";
import { PortOwners } from "../../src/features/ingress/ports/port-owners.js";
import { routeFolder, routeId } from "../../src/features/ingress/proxy/backend-files.js";
import { proxyPaths } from "../../src/features/ingress/proxy/caddy-unit.js";
import { MachineProxy } from "../../src/features/ingress/proxy/machine-proxy.js";
import { ingressResolver } from "../../src/features/ingress/resolver.js";
import { ingressInfo } from "../../src/features/ingress/status.js";
import { usersGuard } from "../../src/features/ingress/users-guard.js";
import { Vault } from "../../src/features/secrets/vault.js";
import { DASHBOARD_UNIT, GUARD_UNIT } from "../../src/state/units/reserved-units.js";
import { consequencesOf, resolveUnit } from "../../src/state/units/unit-resolver.js";
import { startImageState } from "../support/image-state.js";
import { HTPASSWD } from "./caddy.js";

const file = (...rules: string[]) =>
  `[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${rules.map((rule) => `Ingress=${rule} tls=off\n`).join("")}`;

async function cluster() {
  const state = await startImageState("m1");
  return { ...state, routes: new ClusterRoutes(state.view, state.models) };
}

it("pins only the files whose routes have options", async () => {
  const { view, routes } = await cluster();
  const submit = (rule) => resolveUnit([ingressResolver(view, routes)], "a.service", file(rule));
  expect(await submit("a.test 1 allow=::1")).toContain("flotilla.ingress-options=yes");
  expect(await submit("a.test 1")).toBe(file("a.test 1"));
});

it("ignores the guard unit that 0.7.0 stores, which has routes without their protection", async () => {
  const { routes, put } = await cluster();
  await put("unit", GUARD_UNIT, { content: file("a.test/admin 1"), hash: "guard" });
  await put("unit", "a.service", { content: file("a.test/admin 80 allow=::1"), hash: "a" });
  expect(routes.table()).toMatchObject({
    routes: [{ rule: { allow: ["::1/128"] }, claims: [{ unit: "a.service" }] }],
    conflicts: [],
  });
});

it("protects a global unit's route as soon as one machine gets the protected file", async () => {
  const { view, routes, put } = await cluster();
  await put("unit", "a.service", { content: file("a.test 1"), hash: "old" });
  expect(routes.table().routes[0].rule.allow).toBeUndefined();
  await put("rollout", "a.service", {
    hash: "new",
    units: ["a.service"],
    before: {},
    phase: "running",
    reason: "",
    contents: { new: file("a.test 1 allow=::1") },
    strategy: { atOnce: 1, healthyMs: 0, deadlineMs: 1, canaries: 0, revert: true },
    given: { over: view.units.get("a.service").modRevision, files: { m1: "new" } },
  });
  expect(routes.table().routes[0].rule.allow).toEqual(["::1/128"]);
});

it.runIf(canWriteToRun)(
  "takes the backends from a Caddy that does not accept a new protection",
  async () => {
    const state = await cluster();
    const { routes, put } = state;
    const machineId = randomBytes(16).toString("hex");
    const paths = proxyPaths(machineId);
    mkdirSync(paths.home);
    let accepts = true;
    const admin = createServer((request, response) => {
      response.statusCode = accepts ? 200 : 400;
      request.resume().on("end", () => response.end("null"));
    });
    await once(admin.listen(paths.adminSocket), "listening");
    routes.backends = () => [
      { unit: "a.service", machine: "m1", address: "127.0.0.1:1", healthy: true },
    ];
    const [http] = await freePorts(1);
    const proxy = new MachineProxy({
      hostServers: new HostServers({ file: join(paths.home, "owners.json") }),
      ...state,
      machineId,
      program: "/bin/true",
      http: `127.0.0.1:${http}`,
      https: ":443",
      fetchKey: async () => Buffer.from(HTPASSWD),
      log: pino({ level: "silent" }),
    });
    onTestFinished(async () => {
      await proxy.close();
      admin.close();
      for (const path of [paths.home, paths.shared]) rmSync(path, { recursive: true });
    });
    const deploy = (...rules) =>
      put("unit", "a.service", { content: file(...rules), hash: `${rules}` });
    const setUsers = (id) => put("ingressLogin", routeId("b.test"), { secret: "users", id });
    const served = (...expected: string[]) =>
      waitFor(`backends for ${expected}`, () => {
        const all = routes.table().routes.map(({ rule }) => rule);
        const open = all.filter((rule) => readdirSync(join(paths.backends, routeFolder(rule)))[0]);
        expect(open.map(({ host, path }) => host + path)).toEqual(expected);
        return true;
      });
    const rules = ["a.test 1", "b.test 1 basic-auth=users", "c.test 1"];
    await Promise.all([deploy(...rules), setUsers("secret:users/1")]);
    const loaded = new Promise((resolve) =>
      admin.on("request", ({ method }) => method === "POST" && resolve()),
    );
    const status = { name: INGRESS_UNIT, active: "active", mainPid: 1 };
    proxy.start({ onChange: () => () => undefined, list: () => [status] }, () => undefined);
    await loaded;
    await served("a.test/", "b.test/", "c.test/");

    accepts = false;
    await Promise.all([deploy(...rules, "a.test/admin 1 allow=::1"), setUsers("secret:users/2")]);
    await served("a.test/admin", "c.test/");
    accepts = true;
    await served("a.test/admin", "a.test/", "b.test/", "c.test/");
  },
);

it("reports a closed route once the leader has checked the secret's current value", async () => {
  const state = await cluster();
  const { store, keys, view, routes, put } = state;
  const read = async (id: string) => Buffer.from(id.endsWith("/2") ? "ann:plain" : HTPASSWD);
  let isGranted = true;
  const controller = loginController({ ...state, read, mayUse: () => isGranted });
  const { revision: leadership } = await store.put(keys.engine, "m1");
  const setVersions = (...versions) =>
    put("secret", "users", { versions, createdAt: 0, updatedAt: 0 });
  const route = () => ingressInfo(view, routes, 0).routes[0];
  const decided = () => controller.run(leadership).then(route);
  await put("unit", "a.service", { content: file("a.test 1 basic-auth=users"), hash: "h" });
  expect(await decided()).toMatchObject({
    closed: "secret users does not exist",
    users: { checked: true },
  });
  await setVersions("1");
  expect(route().users.checked).toBe(false);
  expect((await decided()).closed).toBeUndefined();
  await setVersions("1", "2");
  expect(await decided()).toMatchObject({
    closed: expect.stringContaining("line 1"),
    users: { checked: true },
  });
  isGranted = false;
  expect((await decided()).closed).toBe("secret users is not granted to the project");
});

it("refuses a secret of users that would close its route", async () => {
  const { view, routes, put } = await cluster();
  const read = async (id: string) => Buffer.from(id.includes("bad") ? "ann:$apr1$a$b" : HTPASSWD);
  const submit = async (secret: string) => {
    await put("secret", secret, { versions: ["1"], createdAt: 0, updatedAt: 0 });
    const content = file(`a.test 1 basic-auth=${secret}`);
    return resolveUnit([ingressResolver(view, routes, read)], "a.service", content);
  };
  await submit("compose.shop.good.1");
  await expect(submit("compose.shop.bad.1")).rejects.toThrow("line 1 has an MD5 hash");
  await expect(submit("bad")).rejects.toThrow("line 1 has an MD5 hash");
});

it("refuses a new value that would close a route", async () => {
  const state = await cluster();
  await state.put("unit", "a.service", { content: file("a.test 1 basic-auth=users"), hash: "a" });
  const sealer = { seal: async (_, value) => value, unseal: async (_, value) => value };
  const vault = new Vault({
    ...state,
    sealer,
    valueGuards: [usersGuard(state.routes, () => true)],
  });
  await vault.set("secret", "users", Buffer.from(HTPASSWD));
  await vault.set("secret", "other", Buffer.from("ann:"));
  await expect(vault.set("secret", "users", Buffer.from("ann:"))).rejects.toThrow("no bcrypt hash");
  expect(state.view.records.secret.get("users").value.versions).toHaveLength(1);
});

it("names the protected paths that a unit's next file or its removal opens", async () => {
  const { view, routes, put } = await cluster();
  await put("unit", "site.service", { content: file("a.test 1"), hash: "site" });
  await put("unit", "a.service", { content: file("a.test/admin 1 allow=::1"), hash: "a" });
  const resolvers = [ingressResolver(view, routes)];
  const opened = (content: string, name = "a.service") =>
    consequencesOf(resolvers, [{ name, content }]).map(({ message }) => message);
  const lost = ["a.test/admin loses its protection (allow)"];
  expect(opened(file("a.test/admin 1"))).toEqual(lost);
  expect(opened(file())).toEqual(lost);
  expect(opened("")).toEqual(lost);
  expect(opened(file("a.test/admin 2 allow=::1"))).toEqual([]);
  expect(opened(file("b.test 1"))).toContainEqual(expect.stringMatching(/^b.test would serve/));
  expect(opened("", "site.service")).toEqual([]);
});

/** Starts a machine's proxy with a Caddy that accepts every configuration. */
async function startProxy(state, { beforeLoad, adopted = "null", ...more } = {}) {
  const machineId = randomBytes(16).toString("hex");
  const paths = proxyPaths(machineId);
  mkdirSync(paths.home);
  let config = adopted;
  const admin = createServer(async (request, response) => {
    if (request.method === "POST") {
      await beforeLoad?.();
      config = await text(request);
    }
    response.end(config);
  });
  await once(admin.listen(paths.adminSocket), "listening");
  const [port] = await freePorts(1);
  const proxy = new MachineProxy({
    ...state,
    machineId,
    hostServers: new HostServers({ file: join(paths.home, "owners.json") }),
    program: "/bin/true",
    http: `127.0.0.1:${port}`,
    https: ":443",
    log: pino({ level: "silent" }),
    ...more,
  });
  onTestFinished(async () => {
    await proxy.close();
    admin.close();
    for (const path of [paths.home, paths.shared]) rmSync(path, { recursive: true, force: true });
  });
  const status = { name: INGRESS_UNIT, active: "active", mainPid: 1 };
  const onChange = vi.fn();
  proxy.start({ onChange, list: () => [status] }, () => 0n);
  const restart = () => onChange.mock.calls[0][0]({ ...status, mainPid: 2 });
  const record = () => state.view.records.ingressProxy.get(machineId)?.value;
  const hasBackends = (rule) => {
    const folder = join(paths.backends, routeFolder(rule));
    return existsSync(folder) && readdirSync(folder).length > 0;
  };
  const hasGate = (rule) => existsSync(join(paths.gates, routeFolder(rule)));
  const waitAtGate = (rule) => connect(join(paths.gates, routeFolder(rule))).resume();
  return {
    machineId,
    port,
    proxy,
    restart,
    record,
    hasBackends,
    hasGate,
    waitAtGate,
    config: () => config,
  };
}

describe.runIf(canWriteToRun)("a route whose users move to another secret", () => {
  /** Returns once the proxy has seen the change, and before the leader has checked the secret. */
  async function changeUsers(options: string) {
    const state = await cluster();
    const { view, routes, put } = state;
    routes.backends = () => [{ machine: "m1", address: "127.0.0.1:1", healthy: true }];
    const deploy = (...rules) =>
      put("unit", "a.service", { content: file(...rules), hash: `${rules}` });
    const check = (secret, error?) =>
      put("ingressLogin", routeId("a.test"), { secret, id: `secret:${secret}/1`, error });
    await deploy("a.test 1 basic-auth=old");
    await check("old");
    const oldRule = routes.table().routes[0].rule;
    const proxy = await startProxy(state, { fetchKey: async () => Buffer.from(HTPASSWD) });
    const { routes: digest } = await waitFor("the proxy's record", proxy.record);

    await deploy(`a.test 1 ${options}`, "b.test 1");
    const [newRule, otherRule] = routes.table().routes.map(({ rule }) => rule);
    await waitFor("the load", () => proxy.record().routes !== digest);
    await waitFor("the other route", () => proxy.hasBackends(otherRule));
    const isLoading = () => ingressInfo(view, routes, 0).proxies[0].loading;
    return { ...proxy, oldRule, newRule, check, isLoading };
  }

  it("is served until Caddy has the new users", async () => {
    const proxy = await changeUsers("basic-auth=new");
    expect(proxy.config()).toContain("secret:old/1");
    expect([proxy.oldRule, proxy.newRule].map(proxy.hasBackends)).toEqual([true, true]);
    expect(proxy.isLoading()).toBe(true);

    await proxy.check("new");
    await waitFor("the switch", () => !proxy.isLoading() && !proxy.hasBackends(proxy.oldRule));
    expect(proxy.config()).toContain("secret:new/1");
    expect(proxy.hasBackends(proxy.newRule)).toBe(true);
  });

  it("closes if the new users are invalid", async () => {
    const proxy = await changeUsers("basic-auth=new");
    await proxy.check("new", "is invalid");
    await waitFor("the old backends to go", () => !proxy.hasBackends(proxy.oldRule));
    await waitFor("the refusal", () => proxy.config().includes("are not available"));
    expect(proxy.config()).not.toContain("secret:old/1");
  });

  it("closes at once if another protection changes too", async () => {
    const proxy = await changeUsers("basic-auth=new allow=::1");
    await waitFor("the old backends to go", () => !proxy.hasBackends(proxy.oldRule));
    expect(proxy.config()).not.toContain("secret:old/1");
  });
});

it.runIf(canWriteToRun)(
  "says that a proxy is loading until Caddy has a new protection",
  async () => {
    const { view, routes, put, ...rest } = await cluster();
    const deploy = (...rules) =>
      put("unit", "a.service", { content: file(...rules), hash: `${rules}` });
    const proxy = () => ingressInfo(view, routes, 0).proxies[0];
    let held: Promise<unknown> | undefined;
    await deploy("a.test 1");
    const { config } = await startProxy({ view, routes, ...rest }, { beforeLoad: () => held });
    expect((await waitFor("the proxy's record", proxy)).loading).toBeUndefined();

    const caddy = new EventTarget();
    held = once(caddy, "ready");
    await deploy("a.test 1 allow=192.0.2.7");
    expect(proxy().loading).toBe(true);
    caddy.dispatchEvent(new Event("ready"));
    await waitFor("the end of the load", () => !proxy().loading);
    expect(config()).toContain("192.0.2.7");
  },
);

const publisher = (...ports: string[]) => ({
  content: `[Container]\nImage=localhost/a\n${ports.map((one) => `PublishPort=${one}\n`).join("")}`,
  hash: "p",
});

it.runIf(canWriteToRun)(
  "keeps serving applications on a unit's port, and reports it once",
  async () => {
    const state = await cluster();
    await state.put("unit", "a.service", { content: file("a.test 1"), hash: "a" });
    const { machineId, port, record, config } = await startProxy(state);
    await waitFor("the routes", () => record()?.routes);
    await state.put("unit", "other.service", publisher(`${port}:80/udp`, `127.0.0.2:${port}:80`));
    await state.put("unit", "proxy.service", publisher(`${port}:80`));
    await waitFor("the problem", () => record().nextStartProblem);
    expect(ingressFindings(state.view, state.routes, 0)).toContainEqual(
      expect.objectContaining({
        severity: "error",
        code: "ingress-port-taken",
        what: expect.stringMatching(
          /^all routes .* go down at the next reboot .* to proxy.service/,
        ),
        hint: expect.stringContaining("flotilla destroy proxy.service"),
      }),
    );
    // This field withholds the dashboard's link, and lets further units publish the port.
    expect(record().problem).toBeUndefined();
    expect(config()).toContain("a.test");

    // Any change wakes the proxy, which writes its record only if that has changed.
    const writes = vi.spyOn(state.store, "put");
    const passes = vi.spyOn(PortOwners.prototype, "findReceiver");
    for (const otherPort of [1, 2]) {
      passes.mockClear();
      await state.put("unit", "other.service", publisher(`${otherPort}:80`));
      await waitFor("another pass", () => passes.mock.calls.length > 0);
    }
    const recordKey = state.keys.of("ingressProxy", machineId);
    expect(writes.mock.calls.map(([key]) => key)).not.toContain(recordKey);

    await state.put("unit", "proxy.service", publisher());
    await waitFor("the end of the problem", () => record().nextStartProblem === undefined);
  },
);

it.runIf(canWriteToRun)(
  "gives a unit its port back if Caddy serves only the dashboard",
  async () => {
    const state = await cluster();
    await state.put("unit", DASHBOARD_UNIT, { content: file("ui.test 1"), hash: "d" });
    const { port, record, config } = await startProxy(state, { trustedCa: () => undefined });
    await waitFor("the routes", () => record()?.routes);
    expect(config()).toContain(`:${port}`);

    await state.put("unit", "proxy.service", publisher(`${port}:80`));
    const { hint } = await waitFor("the problem", () => record().problem);
    expect(hint).toContain("expose ui.test --via proxy.service");
    expect(config()).not.toContain(`:${port}`);
  },
);

it.runIf(canWriteToRun)("reports that a running unit gets Caddy's requests", async () => {
  const state = await cluster();
  const { put } = state;
  await put("unit", "a.service", { content: file("a.test 1"), hash: "a" });
  const { machineId, port, record } = await startProxy(state);
  await waitFor("the routes", () => record()?.routes);
  await put("unit", "proxy.service", publisher(`${port}:80`));
  const running = { hash: "p", launched: true, load: "loaded", active: "active", sub: "running" };
  await put("state", `proxy.service/${machineId}`, {
    ...running,
    mainPid: 1,
    restarts: 0,
    changedAt: 0,
  });
  expect(await waitFor("the problem", () => record().problem)).toMatchObject({
    code: "ingress-port-taken",
    hint: expect.stringMatching(/^proxy.service publishes it/),
  });
});

it.runIf(canWriteToRun)("does not begin to listen on the port of a stopped unit", async () => {
  const state = await cluster();
  const [port] = await freePorts(1);
  await state.put("unit", "a.service", { content: file("a.test 1"), hash: "a" });
  await state.put("unit", "proxy.service", publisher(`${port}:80`));
  const { record, config } = await startProxy(state, { http: `127.0.0.1:${port}` });
  expect((await waitFor("the problem", () => record()?.problem)).code).toBe("ingress-port-taken");
  expect(config()).toBe("null");

  await state.put("schedule", "proxy.service", { machine: "another", reason: "" });
  await waitFor("the routes", () => config().includes("a.test"));
});

it.runIf(canWriteToRun)(
  "ends the redirect and the forward-auth of a revoked host name",
  async () => {
    const state = await cluster();
    const { store, keys, view, routes, put } = state;
    const rules = [
      "a.test redirect=https://gone.test",
      "a.test/app 1 forward-auth=s.service:1/ask",
    ];
    const content = file(...rules, "b.test redirect=https://kept.test");
    await put("unit", "a.service", { content, hash: "a" });
    let lost = "a.test";
    const controller = revocationController({ ...state, hasLost: (_, host) => host === lost });
    const { revision: leadership } = await store.put(keys.engine, "m1");
    await controller.run(leadership);
    const { config } = await startProxy(state);
    await waitFor("the routes", () => config().includes("kept.test"));
    expect(config()).not.toMatch(/gone\.test|\/ask/);
    const closed = "host a.test is not granted to the project";
    const reasons = ingressInfo(view, routes, 0).routes.map((route) => route.closed);
    expect(reasons).toEqual([closed, closed, undefined]);
    lost = "";
    await controller.run(leadership);
    await waitFor("the redirect", () => config().includes("gone.test"));
  },
);

it.runIf(canWriteToRun)(
  "gives an adopted Caddy its gates at the first replacement, with a time limit for each request",
  async () => {
    const state = await cluster();
    await state.put("unit", "a.service", { content: file("a.test 1"), hash: "a" });
    const [{ rule }] = state.routes.table().routes;
    const adopted = JSON.stringify({ apps: { http: { servers: {} } } });
    const proxy = await startProxy(state, { adopted, waitMs: 1_500 });
    await waitFor("the proxy's record", proxy.record);
    expect(proxy.config()).not.toContain("gates");
    expect(proxy.hasGate(rule)).toBe(false);

    await state.put("replacement", "a.service/m1", { cause: "restart", startedAt: 1 });
    await waitFor("the gate", () => proxy.hasGate(rule));
    await waitFor("the reload", () => proxy.config().includes("gates"));
    expect(proxy.config()).toContain('"response_header_timeout":"1500ms"');
  },
);

it.runIf(canWriteToRun)("refuses waiting requests that a new route may protect", async () => {
  const state = await cluster();
  const deploy = (...rules) =>
    state.put("unit", "a.service", { content: file(...rules), hash: `${rules}` });
  const lines = ["a.test 1", "b.test 1", "b.test/admin 1 allow=::1"];
  await deploy(...lines);
  await state.put("replacement", "a.service/m1", { cause: "update", startedAt: 1 });
  const rules = state.routes.table().routes.map(({ rule }) => rule);
  const wide = rules.filter(({ path }) => path === "/");
  const proxy = await startProxy(state, { waitMs: 600_000 });
  await waitFor("the gates", () => proxy.record() && rules.every(proxy.hasGate));
  const [covering, other] = wide.map(proxy.waitAtGate);

  await deploy(...lines, "a.test/admin 1 allow=::1", "b.test/open 1");
  await waitFor("the end of the wait", () => covering.closed);
  expect(other.closed).toBe(false);
  expect(rules.every(proxy.hasGate)).toBe(true);
});

it.runIf(canWriteToRun)(
  "leaves a port to a program that has had it, until Caddy is restarted",
  async () => {
    const state = await cluster();
    const [port] = await freePorts(1);
    const neighbour = createServer().listen(port, "127.0.0.1");
    onTestFinished(() => void neighbour.close());
    await state.put("unit", "a.service", { content: file("a.test 1"), hash: "a" });
    const { record, config, restart } = await startProxy(state, { http: `127.0.0.1:${port}` });
    const { hint } = await waitFor("the problem", () => record()?.problem);

    await once(neighbour.close(), "close");
    const find = vi.spyOn(HostServers.prototype, "findProblem");
    onTestFinished(() => find.mockRestore());
    await waitFor("two more passes", () => find.mock.calls.length > 1 || config() !== "null");
    expect(config()).toBe("null");

    expect(hint).toContain(`flotilla restart ${INGRESS_UNIT}`);
    restart();
    await waitFor("the routes", () => config().includes("a.test"));
  },
);

it.runIf(canWriteToRun)(
  "refuses a new route while another program has a port that it needs",
  async () => {
    const state = await cluster();
    const { view, routes, put } = state;
    const [port] = await freePorts(1);
    const neighbour = createServer().listen(port, "127.0.0.1");
    onTestFinished(() => void neighbour.close());
    await put("unit", "a.service", { content: file("a.test 1"), hash: "a" });
    const { proxy, record } = await startProxy(state, { https: `127.0.0.1:${port}` });
    await waitFor("the routes", () => record()?.routes);
    const resolver = ingressResolver(view, routes, undefined, undefined, (needs) =>
      proxy.findObstacle(needs),
    );
    const submit = (content) => resolveUnit([resolver], "b.service", content);

    const secure = file("b.test 1").replace(" tls=off", "");
    await expect(submit(secure)).rejects.toThrow(/^b.service: cannot serve b.test.*port is in use/);
    await submit(file("b.test 1"));
    await once(neighbour.close(), "close");
    await submit(secure);
  },
);
