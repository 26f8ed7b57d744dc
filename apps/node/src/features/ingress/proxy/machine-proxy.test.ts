import { INGRESS_UNIT } from "@flotilla/client";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { ClusterRoutes } from "../cluster-routes.js";
import { BackendFiles } from "./backend-files.js";
import { loadConfig, readConfig, traitsOf } from "./caddy-admin.js";
import { MachineProxy } from "./machine-proxy.js";

vi.mock("./caddy-admin.js");

it("configures a new Caddy only after its backends are written", async () => {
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
    ...cluster,
    routes: new ClusterRoutes(cluster.view, cluster.models),
    machineId: "m1",
    http: "127.0.0.1:0",
    https: "127.0.0.1:0",
    waitMs: 30_000,
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => proxy.close());
  const loaded = new Promise((resolve) => vi.mocked(loadConfig).mockImplementation(resolve));
  const caddy = { name: INGRESS_UNIT, active: "active", mainPid: 7 };
  proxy.start({ list: () => [caddy], onChange: () => () => undefined }, () => undefined);
  vi.useRealTimers();

  await loaded;
  expect(order[0]).toBe("backends");
});
