import { INGRESS_UNIT } from "@flotilla/client/internal";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { DASHBOARD_UNIT } from "../../../state/units/reserved-units.js";
import { ClusterRoutes } from "../cluster-routes.js";
import { HostServers } from "../ports/host-servers.js";
import { BackendFiles } from "./backend-files.js";
import { loadConfig, readConfig, traitsOf } from "./caddy-admin.js";
import { enableListenerHandover } from "./closing-listeners.js";
import { MachineProxy } from "./machine-proxy.js";
import { RequestGates } from "./request-gates.js";

vi.mock("./caddy-admin.js");
vi.mock("./closing-listeners.js");

const hostServers = new HostServers({ file: "/nonexistent" });

it("configures a new Caddy only after its backends are written, and lets it hand listeners over", async () => {
  const cluster = await startBackupState();
  await cluster.unit("web", "", "Ingress=shop.test 80 tls=off");
  const order: string[] = [];
  vi.mocked(traitsOf).mockResolvedValue({});
  vi.mocked(readConfig).mockImplementation(async () => {
    order.push("configuration");
    return {};
  });
  vi.spyOn(BackendFiles.prototype, "update").mockImplementation(async () => {
    await new Promise(setImmediate);
    order.push("backends");
  });

  // No periodic pass may make up for a lost wake.
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  const proxy = new MachineProxy({
    hostServers,
    ...cluster,
    routes: new ClusterRoutes(cluster.view, cluster.models),
    machineId: "m1",
    http: "127.0.0.1:0",
    https: "127.0.0.1:0",
    waitMs: 30_000,
    network: { unreachable: new Set(), local: () => [], onChange: () => () => undefined },
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => proxy.close());
  const loaded = new Promise((resolve) => vi.mocked(loadConfig).mockImplementation(resolve));
  const caddy = { name: INGRESS_UNIT, active: "active", mainPid: 7 };
  proxy.start({ list: () => [caddy], onChange: () => () => undefined }, () => undefined);
  vi.useRealTimers();

  await loaded;
  expect(order[0]).toBe("backends");
  expect(enableListenerHandover).toHaveBeenCalledBefore(loadConfig);
});

it("starts the watchdog before Caddy listens, and configures Caddy even if that fails", async () => {
  const cluster = await startBackupState();
  await cluster.unit("web", "", "Ingress=shop.test 80 tls=off");
  vi.mocked(traitsOf).mockResolvedValue({});
  vi.mocked(readConfig).mockResolvedValue({});
  vi.spyOn(BackendFiles.prototype, "update").mockResolvedValue();
  const watch = vi.fn(() => {
    throw new Error("no space left on device");
  });
  const proxy = new MachineProxy({
    hostServers,
    ...cluster,
    routes: new ClusterRoutes(cluster.view, cluster.models),
    http: "127.0.0.1:0",
    https: "127.0.0.1:0",
    watchdog: { watch },
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => proxy.close());
  const watchedAtLoad = new Promise((resolve) =>
    vi.mocked(loadConfig).mockImplementation(async () => resolve(watch.mock.lastCall)),
  );
  const caddy = { name: INGRESS_UNIT, active: "active", mainPid: 7 };
  proxy.start({ list: () => [caddy], onChange: () => () => undefined }, () => undefined);

  expect(await watchedAtLoad).toEqual([7]);
});

it("trusts the cluster's current CAs for the dashboard's route, and for no other", async () => {
  const cluster = await startBackupState();
  const file = (host) =>
    `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=${host} 1 tls=off protocol=https\n`;
  await cluster.put("unit", DASHBOARD_UNIT, { content: file("ui.test"), hash: "ui" });
  await cluster.put("unit", "web.service", { content: file("shop.test"), hash: "web" });
  vi.mocked(traitsOf).mockResolvedValue({});
  vi.mocked(readConfig).mockResolvedValue({});
  vi.spyOn(BackendFiles.prototype, "update").mockResolvedValue();
  let loaded = "";
  vi.mocked(loadConfig).mockImplementation(async (_, json) => {
    loaded = json;
  });
  let root = "AAAA";
  const proxy = new MachineProxy({
    hostServers,
    ...cluster,
    routes: new ClusterRoutes(cluster.view, cluster.models),
    http: "127.0.0.1:0",
    https: "127.0.0.1:0",
    trustedCa: () => `-----BEGIN CERTIFICATE-----\n${root}\n-----END CERTIFICATE-----\n`,
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => proxy.close());
  const caddy = { name: INGRESS_UNIT, active: "active", mainPid: 7 };
  proxy.start({ list: () => [caddy], onChange: () => () => undefined }, () => undefined);

  const settings = () => new Set(loaded.match(/\{"(root_ca|insecure).*?\}/g));
  const unverified = '{"insecure_skip_verify":true,"server_name":"shop.test"}';
  await expect.poll(settings).toEqual(new Set([unverified, '{"root_ca_pool":["AAAA"]}']));
  root = "BBBB";
  await cluster.put("desired", "web.service", { state: "inactive" });
  await expect.poll(settings).toEqual(new Set([unverified, '{"root_ca_pool":["BBBB"]}']));
});

it("keeps the last backend in an adopted Caddy without gates until its requests can wait", async () => {
  const cluster = await startBackupState();
  await cluster.unit("web", "", "Ingress=shop.test 80 tls=off");
  const routes = new ClusterRoutes(cluster.view, cluster.models);
  const backend = { address: "10.0.0.1:80", healthy: true };
  vi.spyOn(routes, "backends").mockReturnValue([backend]);
  vi.spyOn(routes, "awaitsReplacement").mockReturnValue(true);
  vi.spyOn(RequestGates.prototype, "add").mockResolvedValue();
  let written: string[];
  vi.spyOn(BackendFiles.prototype, "update").mockImplementation(async (folders) => {
    [written] = folders.values();
  });
  vi.mocked(traitsOf).mockResolvedValue({});
  vi.mocked(readConfig).mockResolvedValue({ apps: { http: { servers: {} } } });
  let hasGates: boolean;
  vi.mocked(loadConfig).mockImplementation(async (_, json) => {
    hasGates = json.includes("flotilla-gate");
  });
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => vi.useRealTimers());
  const proxy = new MachineProxy({
    hostServers,
    ...cluster,
    routes,
    http: "127.0.0.1:0",
    https: "127.0.0.1:0",
    waitMs: 30_000,
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => proxy.close());
  const caddy = { name: INGRESS_UNIT, active: "active", mainPid: 7 };
  proxy.start({ list: () => [caddy], onChange: () => () => undefined }, () => undefined);
  await expect.poll(() => hasGates).toBe(false);

  backend.healthy = false;
  await cluster.put("desired", "web.service", { state: "launched" });
  await expect.poll(() => hasGates).toBe(true);
  expect(written).toEqual(["10.0.0.1:80"]);

  vi.advanceTimersByTime(500);
  await expect.poll(() => written).toEqual([]);
});

it("retries a failed load, and then leaves an idle machine alone", async () => {
  const cluster = await startBackupState();
  await cluster.unit("web", "", "Ingress=shop.test 80 tls=off");
  const routes = new ClusterRoutes(cluster.view, cluster.models);
  const update = vi.spyOn(BackendFiles.prototype, "update").mockResolvedValue();
  vi.mocked(traitsOf).mockResolvedValue({ dropsUnderscores: false, knowsProxies: false });
  vi.mocked(readConfig).mockRejectedValue(new Error("not ready"));
  vi.mocked(loadConfig).mockResolvedValue();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => vi.useRealTimers());
  const proxy = new MachineProxy({
    hostServers,
    ...cluster,
    routes,
    machineId: "m1",
    http: "127.0.0.1:0",
    https: "127.0.0.1:0",
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => proxy.close());
  const caddy = { name: INGRESS_UNIT, active: "active", mainPid: 7 };
  const published = () => cluster.view.records.ingressProxy.get("m1")?.value;
  proxy.start({ list: () => [caddy], onChange: () => () => undefined }, () => 0n);
  // This wait advances the fake clock.
  await vi.waitUntil(() => published()?.problem, 20_000);

  vi.mocked(readConfig).mockResolvedValue({});
  await vi.advanceTimersByTimeAsync(2_000);
  await vi.waitUntil(() => published().routes !== "", 20_000);

  update.mockClear();
  await vi.advanceTimersByTimeAsync(50_000);
  expect(update.mock.calls.length).toBeLessThan(5);
});
