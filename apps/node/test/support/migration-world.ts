import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { onTestFinished } from "vitest";
import { FEATURE_KINDS } from "../../src/daemon/features.js";
import { backUpStore } from "../../src/features/migrations/backup.js";
import { MigrationController } from "../../src/features/migrations/controller.js";
import { MIGRATIONS } from "../../src/features/migrations/list.js";
import { newProject } from "../../src/features/projects/records.js";
import { registryKeys } from "../../src/state/keys.js";
import { GUARD_UNIT } from "../../src/state/units/reserved-units.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";

export const keys = registryKeys("/flotilla/", FEATURE_KINDS);

const TASK = { service: "web", action: "update", deadlineMs: 1, step: 0 };
const TASKS = [TASK, { ...TASK, unit: "shop-web-pod@.service" }];

/** An `up` without claims, and with an intent. */
export const oldDeployment = (phase: string) => ({
  action: "up",
  author: "ann",
  at: 1,
  phase,
  warnings: [],
  intent: { change: "versions", services: ["web"], isWholeProject: true, unawaited: [] },
  tasks: TASKS.map((task) => ({ ...task, state: phase === "done" ? "done" : "waiting" })),
});

/** Returns the records of a store, without the leader's key. */
export async function contentOf(store) {
  const { kvs } = await store.range(keys.prefix, { prefix: true });
  const entries = kvs.map(({ key, value }) => [`${Buffer.from(key)}`, `${Buffer.from(value)}`]);
  return Object.fromEntries(entries.filter(([key]) => key !== keys.engine));
}

/** Returns the records of a snapshot. */
export async function contentOfFile(from: string) {
  await using member = await startStore({ restore: { from } });
  return await contentOf(member.local);
}

/** A store on a disk with the manager m1, and leaders that run the real controller with a fake clock. */
export class MigrationWorld {
  readonly directory = mkdtempSync(join(tmpdir(), "flotilla-migrations-"));
  readonly backups = join(this.directory, "backups");
  nowMs = 0;
  member;
  view;

  static async start(restore?: { from: string }): Promise<MigrationWorld> {
    const world = new MigrationWorld();
    await world.#open(restore);
    onTestFinished(async () => {
      await world.#close();
      rmSync(world.directory, { recursive: true });
    });
    await world.addMachine("m1");
    return world;
  }

  content = () => contentOf(this.member.local);
  version = () => this.view.records.dataVersion.get("current")?.value;
  files = () => readdirSync(this.backups).sort();

  async stored(kind, name: string) {
    return JSON.parse((await this.content())[keys.of(kind, name)] ?? "null");
  }

  async put(kind, name: string, record: object): Promise<void> {
    const { revision } = await this.member.local.put(keys.of(kind, name), JSON.stringify(record));
    await this.view.reaches(revision);
  }

  async remove(kind, name: string): Promise<void> {
    await this.view.reaches((await this.member.local.delete(keys.of(kind, name))).revision);
  }

  /** Adds or changes a machine that is up. By default it is a manager that knows every migration. */
  async addMachine(id: string, { role = "manager", ...more } = {}): Promise<void> {
    const addresses = { name: id, ip: "", api: "" };
    const member = { role, keyFingerprint: "", peerUrl: "", clientUrl: "", joinedAt: 0 };
    await this.put("member", id, { ...addresses, ...member });
    await this.put("roster", id, { name: id, ip: "", inPlace: true });
    const identity = { id, directoryId: id, bootId: id, version: "", metadata: {} };
    const state = { schedulable: true, worker: role === "worker", dataVersion: 99, ...more };
    await this.put("machine", id, { ...addresses, ...identity, ...state });
  }

  /** Adds records for each migration. The deployments need two batches. */
  async addOldRecords(): Promise<void> {
    const settings = { services: {}, checkpointPolicy: { keep: 2, exclude: [] } };
    const applied = { services: [], checkpoints: { keep: 2 } };
    const declaration = { createdAt: 1, revision: 0, applied, data: [], formerRoutes: [] };
    await Promise.all([
      ...Array.from({ length: 11 }, (_, i) =>
        this.put("deployment", `shop/${i}`, oldDeployment(i === 0 ? "running" : "done")),
      ),
      this.put("project", "shop", { ...newProject(1), ...settings }),
      this.put("declaration", "shop", declaration),
      this.put("unit", GUARD_UNIT, { content: "[Service]\nExecStart=/bin/false\n", hash: "h" }),
      this.put("desired", GUARD_UNIT, { state: "inactive" }),
    ]);
  }

  /** Ends the present term, and begins another. Returns its `leadership`. */
  async elect(): Promise<number> {
    await this.member.local.delete(keys.engine);
    const { revision } = await this.member.local.put(keys.engine, "m1");
    await this.view.reaches(revision);
    return revision;
  }

  /** Elects a new leader. `around` wraps each of its writes: the backup, and every transaction. */
  async lead({ migrations = MIGRATIONS, around = (write, _type) => write() } = {}) {
    const leadership = await this.elect();
    const { local } = this.member;
    const { signal } = new AbortController();
    const counts = { reads: 0 };
    const read =
      (method) =>
      (...args) => {
        counts.reads++;
        return local[method](...args);
      };
    const txn = (request) => around(() => local.txn(request), "txn");
    const backup = { store: { member: this.member }, keys, directory: this.backups, signal };
    const controller = new MigrationController({
      store: { txn, get: read("get"), range: read("range") },
      keys,
      view: this.view,
      migrations,
      backUp: (isResumed) => around(() => backUpStore(backup, isResumed), "backup"),
      signal,
      now: () => this.nowMs,
      log: pino({ level: "silent" }),
    });
    /** Runs the controller as the engine does, and waits for the migrations that it starts. */
    const pass = async () => {
      await controller.run(leadership);
      await controller.settled();
    };
    return { controller, counts, pass };
  }

  /** Loses everything but the disk. */
  async restart(): Promise<void> {
    await this.#close();
    await this.#open();
  }

  async #open(restore?: { from: string }): Promise<void> {
    const directory = join(this.directory, "store");
    this.member = await startStore({ storage: { directory }, ...(restore && { restore }) });
    this.view = new ClusterView({ store: this.member.local, keys });
    this.view.start();
    await this.view.reaches(1);
  }

  async #close(): Promise<void> {
    await this.view[Symbol.asyncDispose]();
    await this.member.stop();
  }
}
