import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { pino } from "pino";
import { describe, expect, it, onTestFinished } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { ClusterRoutes } from "../../features/ingress/cluster-routes.js";
import { areRoutesTakenOver } from "../../features/ingress/served-routes.js";
import { containerAddresses } from "../../features/network/attachments.js";
import { arePortsTakenOver } from "../../features/network/pauses.js";
import { modelOf } from "../../state/placement/ties.js";
import { ServingUnits } from "../traffic/serving-units.js";
import { LingeringStreams } from "./lingering-streams.js";

const canUnshare = spawnSync("unshare", ["-n", "ss", "-V"]).status === 0;

/** Opens each `CLIENT:PORT` of its arguments to itself. Answers a line with those that are still open. */
const SERVER = `
  const open = new Set(process.argv.slice(1));
  for (const port of [80, 5432]) net.createServer((socket) => socket.on("error", () => {})).listen(port);
  const sockets = [...open].map((name) => {
    const [localAddress, port] = name.split(":");
    return net.connect({ host: "192.0.2.1", port, localAddress }).on("error", () => open.delete(name));
  });
  Promise.all(sockets.map((socket) => events.once(socket, "connect"))).then(() => console.log());
  process.stdin.on("data", () => console.log([...open].join(" "))).on("end", () => process.exit());`;
const SET_UP = 'ip link set lo up; ip address add 192.0.2.1/24 dev lo; exec "$@"';

const UNIT = "web@1.service";
const ROUTE = "Ingress=shop.test 80 tls=off";
const OF_ROUTE = "192.0.2.7:80";
const OF_PORT = "192.0.2.7:5432";

/** web@1 is being replaced on m2. It has a route, a published port, and these connections. */
async function start(connections: readonly string[]) {
  const cluster = await startBackupState();
  const { view, models, put } = cluster;
  await cluster.unit("web@1", "PublishPort=5432:5432", ROUTE);
  await put("replacement", `${UNIT}/m2`, { cause: "update", startedAt: 1 });

  const node = [process.execPath, "-e", SERVER, ...connections];
  const server = spawn("unshare", ["-n", "sh", "-c", SET_UP, "sh", ...node]);
  onTestFinished(() => void server.stdin.end());
  await once(server.stdout, "data");
  async function stillOpen(): Promise<string> {
    server.stdin.write("\n");
    return String(await once(server.stdout, "data")).trim();
  }

  const listeners = new Set();
  const supervisor = {
    list: () => [],
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  function enter(sub: string): void {
    const status = { name: UNIT, active: "deactivating", sub, mainPid: server.pid };
    for (const listener of listeners) listener({ ...status, address: "192.0.2.1" });
  }

  const local = [];
  const routes = new ClusterRoutes(view, models);
  const serving = new ServingUnits({ supervisor, isReady: () => false, isRouted: () => true });
  serving.reportTo(
    async () => {},
    () => false,
  );
  serving.listAddressesWith(() => containerAddresses(view));
  serving.checkPortsWith((unit) => arePortsTakenOver(local, unit));
  serving.checkRoutesWith((unit) => areRoutesTakenOver(routes, unit));
  const streams = new LingeringStreams({
    supervisor,
    view,
    files: { loaded: (unit) => ({ model: modelOf(unit, view, models) }) },
    machineId: "m2",
    serving,
    log: pino({ level: "silent" }),
  });
  onTestFinished(() => streams[Symbol.dispose]());

  const expectOpen = (...open: string[]) =>
    expect.poll(stillOpen, { timeout: 10_000 }).toBe(open.join(" "));
  return { ...cluster, local, enter, expectOpen };
}

describe.runIf(canUnshare)("a replaced unit", { timeout: 30_000 }, () => {
  it("keeps the connections of containers, also from their services' addresses", async () => {
    const ofContainers = ["192.0.2.20:5432", "192.0.2.30:5432"];
    const { put, enter, expectOpen } = await start([...ofContainers, OF_PORT]);
    const attachment = { networks: [], names: [], links: [], ports: [], healthy: true };
    await put("attachment", "app@1.service/m3", { ...attachment, address: "192.0.2.20" });
    await put("serviceAddress", "shop/worker", { address: "192.0.2.30" });
    enter("stop-sigterm");
    await expectOpen(...ofContainers);
  });

  it("keeps its streams until the stop signal", async () => {
    const { enter, expectOpen } = await start([OF_ROUTE, OF_PORT]);
    enter("stop");
    await sleep(2_000);
    await expectOpen(OF_ROUTE, OF_PORT);

    enter("stop-sigterm");
    await expectOpen();
  });

  it("keeps the streams of a route that a replica in the host's network serves", async () => {
    const { unit, put, value, enter, expectOpen } = await start([OF_ROUTE, OF_PORT]);
    await unit("web@2", "Network=host", ROUTE, "m3");
    const { hash } = value("unit", "web@2.service");
    const state = { hash, load: "loaded", active: "active", sub: "running", launched: true };
    await put("state", "web@2.service/m3", { ...state, mainPid: 1, restarts: 0, changedAt: 0 });
    enter("stop-sigterm");
    await expectOpen(OF_ROUTE);
  });

  it("keeps the streams of a published port that another container has taken over", async () => {
    const { local, enter, expectOpen } = await start([OF_ROUTE, OF_PORT]);
    const ports = [{ protocol: "tcp", host: 5432, container: 5432, count: 1 }];
    local.push({ unit: UNIT, ports, healthy: false });
    local.push({ unit: "web@2.service", ports, healthy: true });
    enter("stop-sigterm");
    await expectOpen(OF_PORT);
  });
});
