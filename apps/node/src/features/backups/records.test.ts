import { expect, it } from "vitest";
import {
  NOW,
  SETTINGS,
  startBackupState as startCluster,
} from "../../../test/support/backup-state.js";
import { switchWrites } from "../volumes/controller/switch-writes.js";
import { markOutdated } from "../volumes/routes/volume-changes.js";
import { configure, disable } from "./controller/configure.js";
import { resume } from "./controller/note-restore.js";
import { Operations } from "./controller/operations.js";
import { startWhatIsDue } from "./controller/scheduler.js";
import { backupFindings } from "./findings.js";
import { queuesOf } from "./groups.js";
import { listItems } from "./items.js";
import { OUTDATED } from "./outdated.js";
import { editRecords } from "./recovery/rehome.js";
import { checkSettings } from "./routes.js";
import { makerOf, mayBeCopy, settingsOf } from "./settings.js";
import { backupStatus } from "./status.js";

it("gives every volume and bind mount a consistent method, unless its unit chooses another", async () => {
  const cluster = await startCluster();
  await cluster.unit("a", "Volume=plain:/a\nVolume=pooled:/b", "VolumePolicy=pooled snapshots=yes");
  await cluster.unit("b", "Volume=plain:/a:ro\nVolume=cache:/c", "VolumePolicy=cache backup=none");
  await cluster.unit("c", "Volume=/srv/x:/x\nVolume=/etc/y:/y\nVolume=/srv/z:/z:ro\nVolume=/:/h");
  await cluster.unit("d", "Volume=/srv/x/inner:/x");
  const plan = listItems(cluster).map(
    ({ name, method, writers }) => `${name} ${method} ${writers}`,
  );
  expect(plan).toEqual([
    "cache none b.service",
    "plain stop a.service",
    "pooled snapshot a.service",
    "/ none c.service",
    "/etc/y stop c.service",
    "/srv/x stop c.service,d.service",
  ]);
});

it("leaves out the volumes of a copy of a project", async () => {
  const cluster = await startCluster();
  await cluster.unit("a", "Volume=try_data:/a\nVolume=media:/b:ro");
  const withheld = { hosts: [], ports: [] };
  const copy = { from: "shop", state: "ready", allowEgress: false, hosts: {}, withheld };
  const grants = { ...withheld, volumes: [], secrets: [], configs: [], networks: [], images: [] };
  await cluster.put("project", "try", { createdAt: 0, grants, limits: {}, copy });
  await cluster.put("owner", "volume/try_data", { project: "try" });
  expect(listItems(cluster)).toMatchObject([
    { name: "media", method: "stop" },
    { name: "try_data", method: "none", reason: "it is a copy of project shop" },
  ]);
});

it("lets machines save at the same time unless both stop a replica of one service", () => {
  const item = (machine, unit, method = "stop") => ({
    machine,
    method,
    writers: [`${unit}.service`],
  });
  const items = [
    item("m1", "a@1"),
    item("m2", "a@2"),
    item("m3", "a@3", "snapshot"),
    item("m4", "ab@1"),
  ];
  const machines = queuesOf(items).map((queue) => queue.flat().map(({ machine }) => machine));
  expect(machines).toEqual([["m1", "m2"], ["m3"], ["m4"]]);
});

it("stops the services of a project one at a time, whatever else they share", () => {
  const item = (name, machine, writers, method = "stop") => {
    return { name, machine, method, writers, users: ["a", "b"], project: "galera" };
  };
  const queues = queuesOf([
    item("one", "m1", ["a"]),
    item("two", "m1", ["b"]),
    item("certificates", "m1", []),
    item("logs", "m1", ["a", "b"], "snapshot"),
    item("three", "m2", ["c"]),
  ]);
  expect(queues.map((queue) => queue.map((group) => group.map(({ name }) => name)))).toEqual([
    [["one", "logs"], ["two"], ["certificates"], ["three"]],
  ]);
});

it.each([
  ["/r", {}, true],
  ["/r", { remoteOn: ["m2"] }, false],
  ["sftp:user@m2:/r", {}, true],
  ["sftp://user@[::1]:22//r", {}, true],
  ["rest:http://user:***@127.0.0.1:8000/", {}, true],
  ["s3:localhost:9000/bucket", {}, true],
  ["sftp:user@m3:/r", {}, false],
  ["s3:https://storage.test/localhost", {}, false],
])("knows whether %s %j would be lost with the data", async (repository, more, isExposed) => {
  const cluster = await startCluster();
  await cluster.unit("a", "Volume=one:/a");
  await cluster.put("backupSettings", "cluster", { ...SETTINGS, repository, ...more });
  expect(backupStatus(cluster).items[1].onSameMachine ?? false).toBe(isExposed);
  const codes = backupFindings(cluster, NOW).map(({ code }) => code);
  expect(codes).toEqual(isExposed ? ["backups-on-same-machine"] : []);
});

it("reports missing, overdue, failed and partial backups, each cause once", async () => {
  const cluster = await startCluster();
  const found = (hours = 0) =>
    backupFindings(cluster, NOW + hours * 3_600_000).map(({ code, where }) => `${code} ${where}`);
  const result = (key, error) =>
    cluster.put("backupResult", key, { attemptedAt: NOW, failures: 1, last: { at: NOW }, error });
  expect(found()).toEqual([]);
  await cluster.unit("a", "Volume=one:/a\nVolume=two:/b");
  expect(found()).toEqual(["no-backups cluster"]);
  await cluster.put("backupSettings", "cluster", { ...SETTINGS, repository: "sftp:nas.test:/r" });
  expect(found(17)).toEqual([]);
  expect(found(19)).toEqual(["backup-overdue cluster"]);
  await result("volume:one", "no space");
  expect(found()).toEqual(["backup-partial one"]);
  await result("cluster", "no space");
  await result("verify", "damaged");
  expect(found()).toEqual(["backup-failed cluster", "backup-verify-failed cluster"]);
});

it("reports a copy that Docker has replaced, from the way back until the next move", async () => {
  const cluster = await startCluster();
  await cluster.unit("a", "Volume=one:/a\nVolume=two:/b");
  await cluster.put("backupSettings", "cluster", { ...SETTINGS, repository: "sftp:nas.test:/r" });
  const errors = () => backupStatus(cluster).items.map(({ error }) => error);

  await markOutdated(cluster, "one");
  expect(errors()).toEqual([undefined, OUTDATED, undefined]);
  expect(backupFindings(cluster, NOW)).toMatchObject([
    { code: "backup-partial", where: "one", hint: expect.stringContaining("volume rm one") },
  ]);

  // The next attempt is the scheduled one.
  const failed = { attemptedAt: NOW, failures: 1, last: { at: NOW }, error: OUTDATED };
  await cluster.put("backupResult", "volume:one", failed);
  expect(backupStatus(cluster).items[1].nextBackupAt).toBe(NOW + 12 * 3_600_000);

  const switchTo = async (id, machine, how) => {
    await cluster.put("volumeCopy", `one@${id}/${machine}`, {});
    const move = { to: machine, units: [], volumes: [{ name: "one", id, ...how }] };
    const success = switchWrites(cluster, move);
    const { revision } = await cluster.store.txn({ compare: [], success });
    await cluster.view.reaches(revision);
  };
  await switchTo("1".repeat(16), "m3", { fetch: true, previous: cluster.value("volume", "one") });
  expect(errors()).toEqual([undefined, OUTDATED, undefined]);
  await switchTo("2".repeat(16), "m3", { fetch: false });
  expect([errors(), backupFindings(cluster, NOW)]).toEqual([[undefined, undefined, undefined], []]);
});

it("makes backups in a lineage of its own after any restore of the store, and lets none expire", async () => {
  const cluster = await startCluster();
  await cluster.put("backupSettings", "cluster", SETTINGS);
  const { view } = cluster;
  const begun = [];
  const operations = { run: async ({ type }) => begun.push(type) && new Map() };
  const director = { ...cluster, operations, config: { "cluster-id": "c" } };
  expect([mayBeCopy(view), makerOf(director)]).toEqual([false, { cluster: "c" }]);

  // A restore skips a billion revisions.
  view.records.backupSettings.get("cluster").modRevision -= 1e9;
  const txn = (request) => cluster.store.txn({ ...request, compare: [] });
  await startWhatIsDue({ ...director, store: { txn } }, Date.now());
  expect(begun).toEqual([]);
  expect(settingsOf(view).lineage).not.toBe(SETTINGS.lineage);
  await startWhatIsDue(director, Date.now() + 24 * 3_600_000);
  await expect.poll(() => begun).toEqual(["backup"]);
  expect(backupStatus(cluster).settings).toMatchObject({ paused: false, expiryPaused: true });
  expect(backupFindings(cluster, Date.now())).toMatchObject([
    { code: "backups-paused", severity: "warning" },
  ]);

  const [maker, settings] = [makerOf(director), settingsOf(view)];
  expect(maker.restores).toMatch(/^\d+$/);
  await resume(director);
  expect([mayBeCopy(view), settingsOf(view)]).toEqual([false, settings]);
  await disable(director);
  expect(makerOf(director)).toEqual(maker);
});

it("excludes a second operation, and records one whose manager restarted as failed", async () => {
  const cluster = await startCluster();
  const closing = new AbortController().signal;
  const [first, second] = ["m1", "m2"].map(
    (machineId) => new Operations({ ...cluster, machineId, closing }),
  );
  const intent = { type: "backup", credentials: "1", machines: [], results: ["done", "open"] };
  const report = async () => {};
  const running = first.run(intent, report, async ({ record, signal }) => {
    await record("done", { last: { at: 1 } });
    await expect(second.run(intent, report, report)).rejects.toThrow("in progress: backup");
    await cluster.put("machine", "m1", { ...cluster.view.machines.get("m1").value, bootId: "new" });
    await second.clearAbandoned();
    expect(signal.aborted).toBe(true);
    await record("open", { last: { at: 1 } });
  });
  await expect(running).rejects.toThrow("the backup was cancelled");
  expect(cluster.value("backupResult", "done")).toMatchObject({ failures: 0, last: { at: 1 } });
  expect(cluster.value("backupResult", "open").error).toContain("flotillad on m1 stopped");
  expect(cluster.view.records.backupOperation.size).toBe(0);
});

it("starts nothing on a restored cluster whose data was not restored", async () => {
  const cluster = await startCluster();
  await cluster.unit("whole", "Volume=saved:/a\nVolume=/srv/saved:/b", "Sticky=yes");
  await cluster.unit("volume", "Volume=lost:/a");
  await cluster.unit("sticky", "Volume=/srv/lost:/a", "Sticky=yes");
  await cluster.unit("loose", "Volume=/srv/lost:/a");
  await cluster.unit("pinned", "Volume=/srv/saved:/a", "Machine=m2");
  for (const name of ["whole", "sticky"]) {
    await cluster.put("sticky", `${name}.service`, { machine: "m2", machineName: "m2" });
  }
  for (const name of ["m1", "m2"]) {
    const addresses = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
    await cluster.put("member", name, { name, role: "manager", joinedAt: 0, ...addresses });
  }
  const items = listItems(cluster);
  const saved = items.filter(({ name }) => name.endsWith("saved"));
  const copies = new Map(saved.map(({ key }) => [key, { id: "f".repeat(16) }]));
  const machine = { id: "new", name: "new", directoryId: "d" };
  const manifest = { keyPrefix: "/flotilla/", items };
  const notes = await editRecords(cluster.store, { machine, manifest, copies, images: [] });
  await cluster.view.refresh();

  const homes = (kind) =>
    [...cluster.view.records[kind]].map(([name, { value }]) => `${name} ${value.machine}`);
  expect(homes("volume").sort()).toEqual(["lost m2", "saved new"]);
  expect(homes("sticky").sort()).toEqual([
    "pinned.service new",
    "sticky.service m2",
    "whole.service new",
  ]);
  const unloaded = [...cluster.view.desired].filter(([, { value }]) => value.state === "inactive");
  expect(unloaded.map(([name]) => name).sort()).toEqual(["loose.service", "pinned.service"]);
  expect(["m1", "m2"].map((id) => cluster.value("member", id).removed)).toEqual([true, undefined]);
  expect(notes.join("\n")).toContain(
    "flotilla volume move --unit --force --no-copy sticky.service new",
  );
});

it("marks a trial restore, which writes to no repository until it is resumed", async () => {
  const cluster = await startCluster();
  await cluster.put("backupSettings", "cluster", SETTINGS);
  const machine = { id: "new", name: "new", directoryId: "d" };
  const manifest = { keyPrefix: "/flotilla/", items: [] };
  await editRecords(cluster.store, {
    machine,
    manifest,
    copies: new Map(),
    images: [],
    isTrial: true,
  });
  await cluster.view.refresh();
  expect(backupFindings(cluster, NOW).map(({ code }) => code)).toEqual(["trial-restore"]);
  await expect(configure(cluster, {})).rejects.toThrow("writes to no repository");
  await resume(cluster);
  expect(backupFindings(cluster, Date.now())).toEqual([]);
  expect(settingsOf(cluster.view).lineage).not.toBe(SETTINGS.lineage);
});

it("keeps a restored cluster's pools from deleting the original's servers", async () => {
  const cluster = await startCluster();
  const request = { pool: "p", request: "", generation: "", token: "", requestedAt: 0 };
  await cluster.put("poolMachine", "p-1", { ...request, state: "ready", reason: "", since: 0 });
  expect(cluster.view.records.poolMachine.size).toBe(1);
  const machine = { id: "new", name: "new", directoryId: "d" };
  const manifest = { keyPrefix: "/flotilla/", items: [] };
  await editRecords(cluster.store, { machine, manifest, copies: new Map(), images: [] });
  await cluster.view.refresh();
  expect(cluster.view.records.poolMachine.size).toBe(0);
});

it.each([
  [{ location: "backups" }, {}, "invalid repository location"],
  [{ location: "ftp://user:hunter2@host/x" }, {}, '"ftp://user:***@host/x"'],
  [{ location: "sftp:my host:/x" }, {}, "invalid repository location"],
  [{ password: "" }, {}, "the password is empty"],
  [{ password: 7 }, {}, "invalid repository"],
  [{ environment: { LD_PRELOAD: "x" } }, {}, 'unsupported variable "LD_PRELOAD"'],
  [{ files: { "../x": "x" } }, {}, "unsupported variable"],
  [{}, { schedule: "nightly" }, 'invalid schedule "nightly"'],
  [{}, { schedule: "2001-01-01" }, "it is in the past"],
  [{}, { keep: { daily: 0 } }, "keeps no backup"],
])("refuses the settings %j %j", (repository, rest, message) => {
  const settings = { repository: { location: "/r", password: "p", ...repository }, ...rest };
  expect(() => checkSettings(settings)).toThrow(message);
});
