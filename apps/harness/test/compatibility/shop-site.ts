// Three machines of the last release that serve the application in shop/.
import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import type { RealProcess } from "../../src/index.js";
import { isInstalled, serveImages } from "../applications/images.js";
import { postgres } from "../applications/postgres/postgres.js";
import { linesOf } from "../applications/project.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { canRunIngress, type Pebble, startPebble } from "../ingress/pebble.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";
import { startWriter } from "../soak/clients.js";
import { canRunStandby, settled } from "../standby/support.js";
import { committed, UpdateSite } from "../updates/support.js";
import { hasRelease, releasedBuild } from "./release.js";

export const COMPOSE = ["compose", "-f", join(import.meta.dirname, "shop/compose.yaml")];
export const LIMIT_MS = 600_000 * PATIENCE;
const LOAD = join(import.meta.dirname, "../compose/load.mjs");
const SLOWLY = { intervalMs: 1_000 };

export const canRunShop =
  hasRelease && canRunIngress && canRunStandby && canBackUp && isInstalled(postgres);

/** The shop has two replicas behind HTTPS ingress, and PostgreSQL on a volume with a standby. */
export class ShopSite implements AsyncDisposable {
  cluster: NetworkCluster;
  /** The checkout whose `flotilla` the operator has: the release's, until {@link installNewCli}. */
  installed: string;
  /** The IDs of all orders that a client was told are committed. */
  readonly orders: string[] = [];
  #updates: UpdateSite;
  #pebble: Pebble;
  readonly #registries: RealProcess[] = [];

  /** Sets up the machines and deploys the shop, both with the programs of the release. */
  async start(): Promise<void> {
    this.installed = await releasedBuild();
    this.#updates = new UpdateSite(this.installed);
    const flags = [`--machine-ttl=${10 * PATIENCE}`];
    this.cluster = await startNetworkCluster({ bin: this.#updates.launcherBin(), flags });
    const { root, client, machines } = this.cluster;
    for (const machine of machines) {
      // From now on, the launcher starts flotillad.
      await machine.restartDaemon();
      this.#registries.push(await serveImages(machine.host, machine.home));
    }
    this.#pebble = await startPebble({ root, host: client, resolveTo: machines[0].ip });
    await this.flotilla(...this.#pebble.acmeArguments);
    await this.flotilla(...COMPOSE, "up");
    await this.served();
    await settled(this.cluster, "shop_data");
  }

  /** Takes some orders, and makes the cluster's first backup. Returns its ID and the orders in it. */
  async firstBackup(): Promise<{ id: string; orders: string[] }> {
    const { cluster } = this;
    await this.whileOrdering();
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2199-01-01"];
    await this.flotilla("backup", "configure", join(cluster.root, "repository"), ...settings);
    await this.flotilla("backup", "run");
    const [{ id }] = await cluster.api.backups.list();
    return { id, orders: [...this.orders] };
  }

  installNewCli(): void {
    this.installed = REPOSITORY;
  }

  /** Updates all machines to this checkout. */
  async update(): Promise<void> {
    const archive = this.#updates.archive("9.0.0");
    const options = ["--archive", archive, `--rejoin-within=${30 * PATIENCE}s`];
    expect(await this.flotilla("update", "apply", ...options)).toMatch(/^Update to 9\S+: done$/m);
    const versions = this.cluster.machines.map(committed);
    expect(versions).toEqual(Array(3).fill(expect.stringMatching(/^9\./)));
  }

  /** Runs `flotilla` on the operator's computer. It must succeed. */
  async flotilla(...args: string[]): Promise<string> {
    const [command, ...enter] = this.cluster.client.enter;
    const program = [process.execPath, join(this.installed, "bin/flotilla")];
    const options = { env: this.cluster.remoteEnv(), timeoutMs: LIMIT_MS };
    const { code, stdout, stderr } = await run(command, [...enter, ...program, ...args], options);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  query(sql: string): Promise<string> {
    return this.flotilla(...COMPOSE, "exec", "-T", "db", "psql", "-U", "shop", "-Atc", sql);
  }

  async expectRows(ids: readonly string[]): Promise<void> {
    const rows = await waitFor("the database", () => this.query("SELECT id FROM orders"), SLOWLY);
    expect(linesOf(rows).sort()).toEqual(ids.toSorted());
  }

  /** Waits until each machine's proxy has a certificate from the CA, and reaches a replica. */
  async served(): Promise<void> {
    for (const { ip } of this.cluster.machines) {
      const curl = ["curl", "-fsS", "--noproxy", "*", "--cacert", this.#pebble.rootFile];
      const target = ["--resolve", `shop.example.com:443:${ip}`, "https://shop.example.com/health"];
      const answers = async () => {
        expect(await this.cluster.onClient(...curl, ...target)).toMatchObject({ code: 0 });
        return true;
      };
      await waitFor(`an answer from ${ip}`, answers, SLOWLY);
    }
  }

  /**
   * Places orders through all proxies before, during and after `work`. None is repeated, and none may
   * fail. Returns the number of those that were sent during `work`.
   */
  async whileOrdering(work = async () => {}): Promise<number> {
    const { cluster } = this;
    const proxies = cluster.machines.map(({ ip }) => ip);
    const script = [LOAD, this.#pebble.rootFile, `${10_000 * PATIENCE}`, ...proxies];
    const command = ["env", "ORDER_INTERVAL_MS=200", process.execPath, ...script];
    const client = startWriter(cluster, command, () => true);
    const results = client.acknowledged;
    const tenMore = (since: number) => waitFor("ten orders", () => results.at(-10)?.sentAt > since);
    let [began, ended] = [0, 0];
    try {
      await tenMore(0);
      began = Date.now();
      await work();
      ended = Date.now();
      await tenMore(ended);
    } finally {
      await client.stop();
      this.orders.push(...results.map(({ id }) => id));
    }
    expect(results.filter(({ answer }) => answer !== "200 committed")).toEqual([]);
    return results.filter(({ sentAt }) => sentAt > began && sentAt < ended).length;
  }

  /** Each running unit's machine and main process, with the start time that the kernel reports. */
  async processes(): Promise<string[]> {
    const running = (await this.cluster.api.states()).filter(({ mainPid }) => mainPid);
    const identities = running.map(async ({ name, machine: id, mainPid }) => {
      const machine = this.cluster.machines.find((one) => one.id === id);
      const { stdout } = await machine.exec("cat", `/proc/${mainPid}/stat`);
      const startTime = stdout.split(") ").at(-1).split(" ")[19];
      expect(startTime, `the process of ${name}`).toMatch(/^\d+$/);
      return `${name} ${machine.name} ${mainPid} ${startTime}`;
    });
    return (await Promise.all(identities)).sort();
  }

  /** A change reloads Caddy. That fails a request only if it arrives at that instant, so few runs show it. */
  proxyConfigurations(): Promise<object[]> {
    const configurations = this.cluster.machines.map(async (machine) => {
      const socket = ["--unix-socket", `/run/flotilla-caddy-${machine.id}/admin.sock`];
      const curl = ["curl", "-fsS", "--noproxy", "*", ...socket, "http://localhost/config/"];
      return JSON.parse((await machine.exec(...curl)).stdout);
    });
    return Promise.all(configurations);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const registry of this.#registries) await registry.kill();
    await this.#pebble?.[Symbol.asyncDispose]();
    await this.cluster?.[Symbol.asyncDispose]();
    await this.#updates?.[Symbol.asyncDispose]();
  }
}
