import { cpSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA, type RealProcess } from "../../src/index.js";
import { isInstalled, serveImages } from "../applications/images.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { prints, shell } from "../pods/support.js";
import { run } from "../run.js";
import { edit } from "./support.js";

const FOLDERS = ["site", "shop", "reports"];
const SERVERS = ["nginx", "sessions", "shop-db", "app", "queue"];
const TIMEOUT_MS = 600_000 * PATIENCE;

const canRun =
  canRunNetworkCluster && isInstalled({ name: "folders", images: ["nginx", "redis", "postgres"] });

// All three prefer n2, which is a worker, so the store keeps its quorum without it.
describe.skipIf(!canRun)("three applications in folders", { timeout: TIMEOUT_MS }, () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;
  let n2: NetworkMachine;
  const registries: RealProcess[] = [];

  beforeAll(async () => {
    const flags = [`--machine-ttl=${10 * PATIENCE}`, "--restart-grace=0"];
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags });
    [n1, n2] = cluster.machines;
    for (const { host, home } of cluster.machines) registries.push(await serveImages(host, home));
    const applications = fileURLToPath(new URL("applications", import.meta.url));
    cpSync(applications, cluster.root, { recursive: true });
  }, TIMEOUT_MS);

  afterAll(async () => {
    for (const registry of registries) await registry.kill();
    await cluster?.[Symbol.asyncDispose]();
  });

  const pathOf = (name: string): string => join(cluster.root, name);

  /** Runs the CLI on a computer that is not in the cluster. */
  async function flotilla(...args: string[]): Promise<string> {
    const [command, ...rest] = [...cluster.client.enter, process.execPath, FLOTILLA, ...args];
    const options = { env: cluster.remoteEnv(), timeoutMs: TIMEOUT_MS };
    const { code, stdout, stderr } = await run(command, rest, options);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  async function pidsOf(units: readonly string[]): Promise<number[]> {
    const states = await cluster.api.states();
    return units.map((unit) => states.find(({ name }) => name === `${unit}.service`)!.mainPid);
  }

  async function checkSite(version: string): Promise<void> {
    await waitFor(`the ${version} page`, async () => {
      const { ip } = await cluster.machineOf("nginx.service");
      const curl = ["curl", "-sS", "--noproxy", "*", "--max-time", "5", `${ip}:8080`];
      return (await cluster.onClient(...curl)).stdout === `${version}\n`;
    });
    const ping = "bash -c 'exec 3<>/dev/tcp/127.0.0.1/6379; echo PING >&3; head -1 <&3'";
    await prints(cluster, "nginx", ping, "+PONG");
  }

  async function checkShop(version: string): Promise<void> {
    const query = "psql -Atc 'SELECT item, name FROM orders, release'";
    await prints(cluster, "app", query, `rope|${version}`);
  }

  /** Waits for a new run of the timer's job and of its handler. */
  async function checkReports(version: string): Promise<void> {
    await prints(cluster, "queue", "redis-cli flushall", "OK");
    await prints(cluster, "queue", "redis-cli get failed:dump.service", version);
  }

  async function checkAll(version: string): Promise<void> {
    await checkSite(version);
    await checkShop(version);
    await checkReports(version);
  }

  it("start with what they enable", async () => {
    for (const name of FOLDERS) await flotilla("start", "--wait", "--timeout=0", pathOf(name));
    await prints(cluster, "app", `psql -c "INSERT INTO orders VALUES ('rope')"`, "INSERT 0 1");
    await checkAll("first");
    for (const unit of SERVERS) expect((await cluster.machineOf(`${unit}.service`)).ip).toBe(n2.ip);
  });

  it("keep an internal network closed", async () => {
    registries.push(await serveImages(cluster.client, cluster.root, "0.0.0.0"));
    const connect = `timeout 5 bash -c ': </dev/tcp/${cluster.client.ip}/5000' 2>/dev/null`;
    const probe = `${connect} && echo open || echo closed`;
    await prints(cluster, "queue", probe, "open");
    expect(await shell(cluster, "app", probe)).toBe("closed");
  });

  it("restart nothing if nothing has changed", async () => {
    const before = await pidsOf(SERVERS);
    for (const name of FOLDERS) {
      await flotilla("start", pathOf(name));
      await flotilla("deploy", pathOf(name));
    }
    expect(await pidsOf(SERVERS)).toEqual(before);
  });

  it("apply an edit, and leave the other units running", async () => {
    const before = await pidsOf(["shop-db", "queue"]);
    const files = ["site/html/index.html", "shop/migration.sql", "reports/notify@.container"];
    for (const file of files) edit(pathOf(file), "first", "second");
    for (const name of FOLDERS) await flotilla("deploy", pathOf(name));
    await checkAll("second");
    expect(await pidsOf(["shop-db", "queue"])).toEqual(before);
  });

  it("stop and start with their target", async () => {
    await flotilla("stop", "reports.target");
    for (const name of ["queue.service", "dump.timer"]) {
      const { states } = await cluster.api.unit(name);
      expect(states.filter(({ active }) => active === "active")).toEqual([]);
    }
    await flotilla("start", "reports.target");
    await checkReports("second");
  });

  it("survive the loss of their machine, or wait for it if it has their data", async () => {
    await registries[1].kill();
    await n2.powerOff();
    for (const unit of ["nginx", "queue"]) {
      expect((await cluster.machineOf(`${unit}.service`)).ip).toBe(n1.ip);
    }
    await checkSite("second");
    await checkReports("second");
    expect((await cluster.api.unit("app.service")).target).not.toBe(n1.id);

    await n2.powerOn();
    await checkShop("second");
  });

  it("survive a power cut of all machines", async () => {
    await registries[0].kill();
    await cluster.powerOff();
    await cluster.powerOn();
    await checkAll("second");
  });

  it("stop and start as a whole", async () => {
    for (const name of FOLDERS) await flotilla("stop", pathOf(name));
    const states = await cluster.api.states();
    expect(states.filter(({ active }) => active === "active")).toEqual([]);

    for (const name of FOLDERS) await flotilla("start", "--wait", pathOf(name));
    await checkAll("second");
  });

  it("leave their volume when they are destroyed", async () => {
    for (const name of FOLDERS) await flotilla("destroy", pathOf(name));
    await waitFor("no units", async () => (await cluster.api.units()).length === 0);
    expect((await cluster.api.volumes.list()).map(({ name }) => name)).toContain("shop-data");
  });
});
