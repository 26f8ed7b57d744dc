import { existsSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import {
  contentOfFile,
  keys,
  MigrationWorld,
  oldDeployment,
} from "../../../test/support/migration-world.js";
import { readExport } from "../../state/cluster-export.js";
import { rollback } from "../updates/commands.js";
import { nextUpdate } from "../updates/controller/update-controller.js";
import { backUpStore } from "./backup.js";
import { MIGRATIONS } from "./list.js";
import { waitingFindings } from "./waiting.js";

vi.mock("node:fs/promises", async (original) => {
  const real = await original();
  return { ...real, statfs: vi.fn(real.statfs) };
});

const CURRENT = { version: MIGRATIONS.length, needsFormat: 1 };
const OLD_RELEASE = { dataVersion: undefined };
const waits = ({ view }, migrations = MIGRATIONS) =>
  waitingFindings(view, migrations).map(({ what }) => what.split(" waits for machines ")[1]);

const FROM = { id: "installed", version: "0.7.0", format: 1 };
const RELEASE = "0".repeat(32);

/** An update in which m1 has had its turn, or still has it. */
function updateRecord(phase: string, outcome?: string) {
  const turns = { m1: { at: 1, outcome, release: RELEASE, from: FROM } };
  const limits = { canaries: 0, concurrency: 1, rejoinMs: 1, healthyMs: 1, timeoutMs: 1_000 };
  const policy = { channel: "stable", selector: {}, windows: [], ...limits };
  const update = { version: "1.0.0", allowDowngrade: false, policy, reason: "", startedAt: 1 };
  return { ...update, phase, skipped: [], turns };
}

async function startOld() {
  const world = await MigrationWorld.start();
  await world.addOldRecords();
  return world;
}

describe("the leader", { timeout: 60_000 }, () => {
  it("gives a new cluster the current version without a backup, and then rests", async () => {
    const world = await MigrationWorld.start();
    const { pass, counts } = await world.lead();
    await pass();
    expect([world.version(), existsSync(world.backups)]).toEqual([CURRENT, false]);

    counts.reads = 0;
    await pass();
    await world.addMachine("w1", { role: "worker" });
    await pass();
    expect(counts.reads).toBe(0);
  });

  it("writes nothing when it repeats the migrations", async () => {
    const world = await startOld();
    await (await world.lead()).pass();
    const around = vi.fn((write) => write());
    await (await world.lead({ around })).pass();
    expect(around).not.toHaveBeenCalled();
  });

  it("waits for an old manager, also while that is down or restarts, but not for a worker", async () => {
    const world = await startOld();
    await world.addMachine("w1", { role: "worker", ...OLD_RELEASE });
    await world.addMachine("m2", OLD_RELEASE);
    const { pass } = await world.lead();
    await pass();
    expect(waits(world)).toEqual(["with an older release: m2"]);
    await world.remove("machine", "m2");
    await pass();
    expect(waits(world)).toEqual(["that are down: m2"]);
    await world.addMachine("m2", { handedOver: true });
    await pass();
    expect([world.version(), existsSync(world.backups)]).toEqual([undefined, false]);

    await world.addMachine("m2");
    await pass();
    expect([world.version(), waits(world)]).toEqual([CURRENT, []]);
  });

  it("waits for a down machine without a role until it is removed", async () => {
    const world = await startOld();
    await world.put("roster", "m2", { name: "m2", ip: "", downSince: 1 });
    const { pass } = await world.lead();
    await pass();
    expect(world.version()).toBeUndefined();
    await world.remove("roster", "m2");
    await pass();
    expect(world.version()).toEqual(CURRENT);
  });

  it.for(["in its term", "before its term"])(
    "migrates what an old release has written %s",
    async (when) => {
      const world = await startOld();
      let leader = await world.lead();
      await leader.pass();
      const migrated = await world.content();

      if (when === "in its term") {
        await world.addMachine("m1", OLD_RELEASE);
        await leader.pass();
        await world.addMachine("m1");
      } else leader = await world.lead();
      await world.addOldRecords();
      await leader.pass();
      expect(await world.content()).toEqual(migrated);
    },
  );

  it("keeps the version of a newer release", async () => {
    const world = await startOld();
    await world.put("dataVersion", "current", { version: 50, needsFormat: 1, later: true });
    await (await world.lead()).pass();
    expect(world.version()).toEqual({ version: 50, needsFormat: 1, later: true });
  });

  it("does not overwrite a record that has changed since it was read", async () => {
    const world = await startOld();
    const change = vi
      .fn()
      .mockImplementationOnce(() => world.put("deployment", "shop/0", oldDeployment("failed")));
    const around = async (write) => {
      await change();
      return write();
    };
    await (await world.lead({ around })).pass();
    const { phase, intent } = await world.stored("deployment", "shop/0");
    expect([phase, intent]).toEqual(["failed", undefined]);
    expect(world.version()).toEqual(CURRENT);
  });

  it("reports a migration that never ends", async () => {
    const world = await MigrationWorld.start();
    async function* changes() {
      yield [{ type: "delete", key: "/flotilla/none", modRevision: 0 }];
    }
    const { pass, controller } = await world.lead({ migrations: [{ task: "end", changes }] });
    for (; world.nowMs <= 60_000; world.nowMs += 60_000) await pass();
    expect(controller.findings("m1")).toMatchObject([
      { what: expect.stringContaining("cannot end: the records keep changing") },
    ]);
    await world.elect();
    expect(controller.findings("m1")).toEqual([]);
  });
});

describe("a migration to a new format", { timeout: 60_000 }, () => {
  const upgrades = { deployment: (record) => (record.isNew ? record : { ...record, isNew: true }) };
  const migrations = [...MIGRATIONS, { task: "mark deployments", format: 2, upgrades }];

  it("waits for workers too, and is not repeated", async () => {
    const world = await startOld();
    await world.addMachine("w1", { role: "worker", dataVersion: MIGRATIONS.length });
    const { pass } = await world.lead({ migrations });
    await pass();
    expect(world.version()).toMatchObject(CURRENT);
    expect(waits(world, migrations)).toEqual(["with an older release: w1"]);

    await world.addMachine("w1", { role: "worker" });
    await pass();
    expect(world.version()).toEqual({ version: migrations.length, needsFormat: 2 });
    const next = await world.lead({ migrations });
    await next.pass();
    expect(next.counts.reads).toBe(0);
  });

  it("makes update rollback refuse the release before it, from its first write on", async () => {
    const world = await startOld();
    await world.put("update", "latest", updateRecord("done", "done"));
    const rollBack = () => rollback(world.view, 2, () => []);
    await (await world.lead()).pass();
    expect(rollBack().restore).toEqual({ m1: FROM });

    const around = async (write, type) => {
      const result = await write();
      if (type === "txn") await world.elect();
      return result;
    };
    await (await world.lead({ migrations, around })).pass();
    expect(world.version()).toEqual({ ...CURRENT, needsFormat: 2, isUnfinished: true });
    expect(rollBack).toThrow("release 0.7.0 cannot read stored format 2");
  });
});

describe("the backup", { timeout: 60_000 }, () => {
  it("is private, and is migrated again after its restore", async () => {
    const world = await startOld();
    await (await world.lead()).pass();
    const from = join(world.backups, world.files()[0]);
    expect([world.backups, from].map((path) => statSync(path).mode & 0o777)).toEqual([
      0o700, 0o600,
    ]);

    const restored = await MigrationWorld.start({ from });
    expect(restored.version()).toBeUndefined();
    await (await restored.lead()).pass();
    expect(await restored.content()).toEqual(await world.content());
  });

  it.for([
    ["running", undefined],
    ["done", "done"],
    ["paused", undefined],
    ["failed", undefined],
  ])("installs nothing after its restore, if the update was %s", async ([phase, outcome]) => {
    const world = await startOld();
    const original = updateRecord(phase, outcome);
    const target = { kind: "directory", architecture: "amd64" };
    const file = { id: RELEASE, size: 1, key: "", publishedAt: 1, origin: "m1" };
    await world.put("release", RELEASE, { ...target, ...file, version: "1.0.0", readsFormat: 1 });
    await world.put("update", "latest", original);
    await (await world.lead()).pass();
    expect([world.version(), await world.stored("update", "latest")]).toEqual([CURRENT, original]);

    const restored = await MigrationWorld.start({ from: join(world.backups, world.files()[0]) });
    const { view } = restored;
    await restored.addMachine("m1", { capabilities: ["updates"] });
    await restored.put("updateReport", "m1", {
      ...target,
      current: FROM,
      step: "idle",
      failed: {},
    });
    const saved = await restored.stored("update", "latest");
    const next = nextUpdate(view, saved, { kind: "external" }, 2) ?? saved;
    // A turn without an outcome makes its machine install the release.
    expect(next.turns.m1.outcome).toBeDefined();
    expect(next.phase).toBe(phase === "failed" ? "failed" : "paused");
    expect(rollback(view, 2, () => []).restore).toEqual({ m1: FROM });
  });

  it("differs from the store only in the update, which is paused for an external store too", async () => {
    const world = await startOld();
    await world.put("update", "latest", updateRecord("running"));
    const { signal } = new AbortController();
    const options = { keys, directory: world.backups, signal };
    const { member } = world;
    const snapshot = await backUpStore({ ...options, store: { member } }, false);
    const file = await backUpStore({ ...options, store: { keyValue: member.local } }, false);
    const exported = [...(await readExport(file))].map(([key, value]) => [key, `${value}`]);

    const key = keys.of("update", "latest");
    const paused = expect.stringMatching(/"phase":"paused".*"outcome":"lost"/);
    const expected = { ...(await world.content()), [key]: paused };
    expect(await contentOfFile(snapshot)).toEqual(expected);
    expect(Object.fromEntries(exported)).toEqual(expected);
  });

  it("replaces all but the newest nine of the earlier ones, and what a power loss has left", async () => {
    const world = await startOld();
    mkdirSync(world.backups);
    const earlier = Array.from({ length: 10 }, (_, i) => `before-2999011${i}T000000Z.db`);
    for (const name of [...earlier, "resumed.db", "resumed.db.new", "notes"]) {
      writeFileSync(join(world.backups, name), "");
    }
    await (await world.lead()).pass();
    expect(world.files()).toEqual([
      expect.stringMatching(/^before-20/),
      ...earlier.slice(1),
      "notes",
    ]);
  });

  it("holds the migration back on a full disk, until there is space", async () => {
    const world = await startOld();
    const original = await world.content();
    const full = { bavail: 1_000, bsize: 4_096 };
    vi.mocked(statfs).mockResolvedValueOnce(full).mockResolvedValueOnce(full);
    const { pass, controller } = await world.lead();
    for (; world.nowMs <= 60_000; world.nowMs += 60_000) await pass();
    const [{ code, what }] = controller.findings("m1");
    expect([code, await world.content()]).toEqual(["migration-failed", original]);
    expect(what).toMatch(/cannot back up the store to .*: its disk has less than \d+ MiB free/);

    await pass();
    expect([world.version(), controller.findings("m1")]).toEqual([CURRENT, []]);
    expect(world.files()).toEqual([expect.stringMatching(/^before-/)]);
  });

  it("has an external store's keys as of one revision", async () => {
    const world = await startOld();
    const { local } = world.member;
    const secret = `${keys.privatePrefix}secret`;
    await Promise.all(Array.from({ length: 40 }, (_, i) => local.put(`${keys.prefix}x/${i}`, "")));
    await local.put(secret, "before");
    const expected = { ...(await world.content()), [secret]: "before" };
    async function range(...args) {
      const page = await local.range(...args);
      await local.put(secret, "after");
      return page;
    }
    const { signal } = new AbortController();
    const options = { store: { keyValue: { range } }, keys, directory: world.backups, signal };
    const file = await backUpStore(options, false);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const saved = [...(await readExport(file))].map(([key, value]) => [key, `${value}`]);
    expect(Object.fromEntries(saved)).toEqual(expected);
  });
});
