import { describe, expect, it, onTestFinished, vi } from "vitest";
import { canSave, startBackupMachine } from "../../../../test/support/backup-machine.js";
import { startRenamer } from "../../../../test/support/renamer.js";
import { LiveCopy, RESERVE_BYTES } from "../../volumes/index.js";

const SAVED = { key: expect.any(String), snapshot: expect.any(String), bytes: expect.any(Number) };
/** These tests are about the order of the steps, so they restore nothing. */
const start = (options = {}) => startBackupMachine({ hasRepository: false, ...options });

describe.runIf(canSave)("a machine's share of a backup", { timeout: 120_000 }, () => {
  it.for([
    ["snapshot", ["flush", "snapshot", "upload"]],
    ["freeze", ["flush", "freeze", "thaw", "upload"]],
    ["stop", ["draft", "stop", "upload", "start"]],
    ["live", ["upload"]],
  ])("takes the steps of the method %s", async ([method, expected]) => {
    const { steps, save } = await start();
    expect(await save(method)).toEqual({ data: SAVED });
    expect(steps).toEqual(expected);
  });

  it("thaws the writers and fails if the last step of a local copy takes 15 minutes", async () => {
    const { steps, save } = await start();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"], shouldClearNativeTimers: true });
    onTestFinished(() => void vi.useRealTimers());
    const { copyLast } = LiveCopy.prototype;
    using _slow = vi.spyOn(LiveCopy.prototype, "copyLast").mockImplementation(function () {
      const copying = copyLast.call(this);
      vi.advanceTimersByTime(15 * 60_000);
      return copying;
    });
    expect((await save()).data.error).toContain("paused for more than 15 minutes");
    expect(steps).toEqual(["flush", "freeze", "thaw"]);
  });

  it("stops the writer of a single database file, although the manager has asked for a freeze", async () => {
    const { cluster, steps, save } = await start();
    const databaseFiles = [{ unit: "db.service", name: "data/content" }];
    await cluster.put("dataPlaces", "m2", { links: {}, moved: [], databaseFiles });
    await save();
    expect(steps).toEqual(["draft", "stop", "upload", "start"]);
  });

  it.for([
    ["freeze", "flush"],
    ["freeze", "freeze"],
    ["stop", "draft"],
    ["stop", "stop"],
  ])("saves one volume by %s if another vanishes at the step %s", async ([method, step]) => {
    const { hooks, save, sh } = await start({ volumes: ["config", "media"] });
    hooks[step] = () => sh("rm -rf media");
    const { config, media } = await save(method);
    expect([config, media.error]).toEqual([SAVED, expect.stringContaining("/media")]);
  });

  it("fails only the volume whose before command fails", async () => {
    const { hooks, save } = await start({ volumes: ["config", "keys"] });
    hooks.flush = () => Promise.reject(new Error("cannot flush"));
    const before = [{ unit: "db.service", command: "false" }];
    const { config, keys } = await save("freeze", { keys: { before } });
    expect([config, keys.error]).toEqual([SAVED, "cannot flush"]);
  });

  it("only warns if a local copy cannot be cleaned up", async () => {
    const { save, steps } = await start({ volumes: ["config", "media"] });
    const dispose = LiveCopy.prototype[Symbol.asyncDispose];
    using spy = vi.spyOn(LiveCopy.prototype, Symbol.asyncDispose);
    spy.mockImplementationOnce(async function () {
      await dispose.call(this);
      throw new Error("busy");
    });
    expect(await save()).toEqual({ config: SAVED, media: SAVED });
    expect(steps.at(-1)).toBe("cannot delete the temporary copy of config: busy");
    expect(spy).toHaveBeenCalledTimes(2);
  });

  it("keeps nothing from a freeze during which a writer ran", async () => {
    const { hooks, save, mountTmpfs } = await start({ volumes: ["copied", "uploaded"] });
    mountTmpfs("uploaded");
    mountTmpfs("uploaded/disk");
    hooks.thaw = () => Promise.reject(new Error("it ran"));
    expect(await save()).toMatchObject({
      copied: { error: "it ran" },
      uploaded: { incomplete: "it ran" },
    });
  });

  it("uploads a directory that has another disk mounted below it after the freeze", async () => {
    const { steps, save, mountTmpfs } = await start();
    mountTmpfs("data/media");
    await save();
    expect(steps).toEqual(["flush", "freeze", "thaw", "upload"]);
  });

  it("shares the free space among copies that write nothing before the pause", async () => {
    const volumes = ["first", "second"];
    const { steps, save, sh, mountTmpfs } = await start({
      volumes,
      diskBytes: RESERVE_BYTES + (8 << 20),
    });
    for (const name of volumes) mountTmpfs(name);
    sh("head -c 3M /dev/urandom | tee first/file >second/file");
    await save();
    expect(steps).toEqual(["draft", "flush", "freeze", "upload", "thaw", "upload"]);
  });

  it("calls a whole copy partial if a program renames a file meanwhile", async () => {
    const { restic, save, sh, mountTmpfs } = await start({ volumes: ["data", "other"] });
    const run = vi.spyOn(restic, "run");
    mountTmpfs("data");
    sh("cd data; seq 300 | split -l 1 - photo");
    await startRenamer(sh("realpath data").trim());

    // A copy can fall between two renames.
    let outcomes = await save();
    while (outcomes.data.snapshot && !outcomes.data.problem) outcomes = await save();

    const problem = expect.stringContaining("may lack files or folders");
    expect(outcomes).toEqual({ data: { ...SAVED, problem }, other: SAVED });
    expect(run.mock.calls.filter(([args]) => args.includes("partial=changed"))).toHaveLength(1);
  });

  it.for([
    ["SQLite format 3", "docker-engine", "", true],
    ["SQLite format 3", "docker-engine", ",readonly", false],
    ["SQLite format 3", "containers", "", false],
    ["Another format", "docker-engine", "", false],
  ])("judges a single file in %s with %s%s", async ([header, capability, option, isPartial]) => {
    const { cluster, restic, save, sh } = await start({ volumes: ["data", "other"] });
    const run = vi.spyOn(restic, "run");
    const machine = cluster.view.machines.get("m2").value;
    const capabilities = [...machine.capabilities, capability];
    await cluster.put("machine", "m2", { ...machine, capabilities });
    await cluster.unit("app", `Mount=type=volume,source=data,subpath=db,target=/app.db${option}`);
    sh(`printf '${header}\\0' | tee data/db >other/db`);

    const problem = isPartial ? expect.stringContaining("/app.db may be in a journal") : undefined;
    expect(await save("stop")).toEqual({ data: { ...SAVED, problem }, other: SAVED });
    expect(run.mock.calls.some(([args]) => args.includes("partial=unknown"))).toBe(isPartial);
  });

  it.for([
    ["a log", "printf '\\067\\177\\006\\202' >layer/data-wal", true],
    ["a rollback journal", "printf '\\331\\325\\005\\371' >layer/data-journal", true],
    ["an empty log", ": >layer/data-wal", false],
    ["a finished journal", "head -c 512 /dev/zero >layer/data-journal", false],
    ["a pipe", "mkfifo layer/data-wal", false],
    ["a link", "printf '\\067\\177\\006\\202' >log; ln -s ../log layer/data-wal", false],
  ])("judges %s that a stopped container has beside a mount", async ([, script, isPartial]) => {
    const { hooks, save, sh } = await start({ volumes: ["data", "other"] });
    hooks.stop = () => sh(script);
    const problem = isPartial ? expect.stringContaining("the latest changes to /data") : undefined;
    expect(await save("stop")).toEqual({ data: { ...SAVED, problem }, other: SAVED });
  });
});
