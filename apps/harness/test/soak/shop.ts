import { execFileSync } from "node:child_process";
import { mkdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { loadBases } from "../compose/bases.js";
import { type Pebble, startPebble } from "../ingress/pebble.js";
import {
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { UpdateSite } from "../updates/support.js";
import {
  ALERT_PORT,
  startAlertReceiver,
  startOrders,
  startPuts,
  storeCommand,
  type Writer,
} from "./clients.js";

export const MACHINE_TTL_SECONDS = 10;
/** Polls rarely, and outlasts a failover on a busy machine. */
export const SLOWLY = { timeoutMs: 240_000, intervalMs: 500 };

const FILES = ["../compose/shop/compose.yaml", "restart.yaml"].flatMap((file) => [
  "-f",
  join(import.meta.dirname, file),
]);

/** The Compose application of test/compose/shop on three managers that can be updated. */
export class Shop implements AsyncDisposable {
  readonly releases = new UpdateSite();
  cluster!: NetworkCluster;
  orders!: Writer;
  puts!: Writer;
  alerts!: Writer;
  #mounted: string | undefined;
  #pebble: Pebble | undefined;

  /** This machine is never killed, nor is its daemon, so its leaks accumulate. It runs the CLI. */
  get survivor(): NetworkMachine {
    return this.cluster.machines[1];
  }

  /** This machine's data directory is a file system of its own, which can be filled. */
  get smallMachine(): NetworkMachine {
    return this.cluster.machines[2];
  }

  /** Starts the cluster and builds the base images. */
  async prepare(): Promise<void> {
    const bin = this.releases.launcherBin();
    const flags = [`--machine-ttl=${MACHINE_TTL_SECONDS}`];
    const prepare = (machine: NetworkMachine) => machine.name === "n3" && this.#addDisk(machine);
    this.cluster = await startNetworkCluster({ bin, flags, prepare });
    const { root, client, machines } = this.cluster;
    for (const machine of machines) await machine.restartDaemon();
    this.survivor.env["DB_PASSWORD"] = "soak";
    this.#pebble = await startPebble({ root, host: client, resolveTo: machines[0].ip });
    await this.cluster.ok(...this.#pebble.acmeArguments);
    await loadBases(this.cluster);
    await this.cluster.loadBusybox();
    this.alerts = startAlertReceiver(this.cluster);
    await this.cluster.ok("alert", "add", `http://${client.ip}:${ALERT_PORT}/`, "--after=10s");
  }

  /** A boot sees only the mounts that the host had before it. */
  async #addDisk(machine: NetworkMachine): Promise<void> {
    const file = join(machine.home, "disk.img");
    await machine.powerOff();
    execFileSync("mkfs.ext4", ["-q", "-m0", file, "3G"], { stdio: "pipe" });
    mkdirSync(machine.data);
    execFileSync("mount", ["-o", "loop", file, machine.data]);
    this.#mounted = machine.data;
    rmdirSync(join(machine.data, "lost+found"));
    await machine.host.reset();
    await machine.boot();
  }

  startWriters(): void {
    this.orders = startOrders(this.cluster, this.#pebble.rootFile);
    this.puts = startPuts(this.cluster);
  }

  async stopWriters(): Promise<void> {
    await Promise.all([this.orders?.stop(), this.puts?.stop()]);
  }

  compose(...args: string[]): Promise<string> {
    return this.survivor.ok("compose", ...FILES, ...args);
  }

  query(sql: string): Promise<string> {
    return this.compose("exec", "db", "psql", "-h", "127.0.0.1", "-U", "postgres", "-Atc", sql);
  }

  /** The states of the long-running containers, in the order of their names. */
  async containers() {
    return (await this.survivor.api.states())
      .filter(({ name }) => /^shop-(db|redis|web)@/.test(name))
      .sort((a, b) => a.name.localeCompare(b.name));
  }

  /** Waits until all machines and containers are healthy, and both writers succeed again. */
  async recovered(): Promise<void> {
    const since = Date.now();
    const check = async () => {
      for (const { api } of this.cluster.machines) expect((await api.health()).status).toBe("ok");
      expect(await this.survivor.api.machines()).toHaveLength(3);
      const states = (await this.containers()).map((s) => `${s.name} ${s.active} ${s.health}`);
      expect(states).toEqual(Array(5).fill(expect.stringMatching(/ active healthy$/)));
      expect(this.orders.acknowledged.at(-3)?.sentAt, "orders").toBeGreaterThan(since);
      expect(this.puts.acknowledged.at(-3)?.sentAt, "puts").toBeGreaterThan(since);
      return true;
    };
    await waitFor("the application to recover", check, SLOWLY);
  }

  /** Returns to one web replica on each machine, so that inventories are comparable. */
  async spread(): Promise<void> {
    const isSpread = async () => {
      const web = (await this.containers()).filter(({ name }) => name.startsWith("shop-web"));
      return web.length === 3 && new Set(web.map(({ machine }) => machine)).size === 3;
    };
    if (!(await isSpread())) {
      await this.compose("up", "--scale", "web=1");
      await this.compose("up");
    }
    await waitFor("one web replica on each machine", isSpread, SLOWLY);
    await this.recovered();
  }

  /** Describes the acknowledged writes that the database or any member of the store lacks. */
  async findLosses(): Promise<string[]> {
    const [rows, keys] = [this.orders, this.puts].map((w) => w.acknowledged.map(({ id }) => id));
    const missing = (ids: string[], listing: string) => {
      const stored = new Set(listing.split("\n"));
      return ids.filter((id) => !stored.has(id));
    };
    const table = await this.query("SELECT id FROM orders");
    const losses = missing(rows, table).map((id) => `row ${id}`);
    for (const member of this.cluster.machines) {
      const listing = await this.cluster.onClient(...storeCommand(this.cluster, "list", [member]));
      expect(listing.code, listing.stderr).toBe(0);
      losses.push(...missing(keys, listing.stdout).map((id) => `key ${id} on ${member.name}`));
    }
    return losses;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopWriters();
    await this.alerts?.stop();
    await this.#pebble?.[Symbol.asyncDispose]();
    await this.cluster?.powerOff();
    if (this.#mounted !== undefined) execFileSync("umount", ["--lazy", this.#mounted]);
    await this.cluster?.[Symbol.asyncDispose]();
    await this.releases[Symbol.asyncDispose]();
  }
}
