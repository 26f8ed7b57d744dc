import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { unitNameOfPath } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { recordEntry } from "../src/table/stale-entries.js";
import { startHarness, temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE, startReal } from "./support/real.js";

const TMPFS = "[Mount]\nWhat=tmpfs\nType=tmpfs\nOptions=size=1M\n";
if (CANNOT_SHARE) console.warn(`skipped: ${CANNOT_SHARE}`);

/** A place to mount something at, and its unit. */
async function place(): Promise<{ readonly where: string; readonly unit: string }> {
  const where = join(await temporaryDirectory(), "a place");
  onTestFinished(() => {
    // Until nothing is left there.
    while (spawnSync("umount", [where]).status === 0);
  });
  return { where, unit: unitNameOfPath(where, "mount") };
}

describe.skipIf(CANNOT_SHARE)("mounts on this machine", () => {
  it("stay when their supervisor goes, and the next one has them as the kernel does", async () => {
    const { where, unit } = await place();
    const directory = await temporaryDirectory();
    const first = await startReal(directory, { adoptMs: 60_000 });
    await first.supervisor.load(unit, TMPFS);
    expect(await first.supervisor.start(unit)).toBe("done");
    await first.supervisor.detach();
    const { supervisor, reached, states } = await startReal(directory, { adoptMs: 60_000 });
    expect(await supervisor.status(unit)).toMatchObject({ active: "active", sub: "mounted" });
    execFileSync("umount", [where]);
    await reached(unit, ({ sub }) => sub === "dead");
    execFileSync("mount", ["-t", "tmpfs", "tmpfs", where]);
    expect(await supervisor.start(unit)).toBe("done");
    expect(await supervisor.stop(unit)).toBe("done");
    expect(states(unit)).toEqual(["dead", "mounted", "unmounting", "dead"]);
  });

  it("are unmounted by the next supervisor where nothing of the first one is left", async () => {
    const { where, unit } = await place();
    const directory = await temporaryDirectory();
    const first = await startReal(directory);
    await first.supervisor.load(unit, TMPFS);
    await first.supervisor.start(unit);
    const mounted = () => readFileSync("/proc/self/mounts", "utf8").includes(dirname(where));
    expect(mounted()).toBe(true);
    // Its runtime knows of no units, as when they were killed.
    await startHarness({ directory: join(directory, "state") });
    expect(mounted()).toBe(false);
  });

  it("that could not be unmounted stay with the unit that has them again", async () => {
    const { where, unit } = await place();
    const directory = await temporaryDirectory();
    const first = await startReal(directory, { adoptMs: 60_000 });
    mkdirSync(where);
    execFileSync("mount", ["-t", "tmpfs", "tmpfs", where]);
    await recordEntry(join(directory, "state"), unit, where);
    await first.supervisor.load(unit, TMPFS);
    expect(await first.supervisor.start(unit)).toBe("done");
    await first.supervisor.detach();
    const { supervisor } = await startReal(directory, { adoptMs: 60_000 });
    expect(readFileSync("/proc/self/mounts", "utf8")).toContain(dirname(where));
    expect(await supervisor.status(unit)).toMatchObject({ sub: "mounted" });
  });

  it("that are in use are not unloaded", async () => {
    const { where, unit } = await place();
    const { supervisor } = await startReal();
    await supervisor.load(unit, TMPFS);
    await supervisor.start(unit);
    const user = spawn("/bin/sleep", ["60"], { cwd: where });
    onTestFinished(() => void user.kill());
    await once(user, "spawn");
    await expect(supervisor.unload(unit)).rejects.toMatchObject({ code: "conflict" });
    expect(await supervisor.status(unit)).toMatchObject({ sub: "mounted" });
    user.kill();
    await once(user, "exit");
    await supervisor.unload(unit);
    expect(supervisor.list()).toEqual([]);
  });

  it("are seen by ConditionPathIsMountPoint=, also with a blank and on the same device", async () => {
    const { where } = await place();
    const { supervisor } = await startHarness();
    const condition = `[Unit]\nConditionPathIsMountPoint=${where}\n`;
    await supervisor.load("a.service", `${condition}[Service]\nExecStart=/bin/sleep 60\n`);
    mkdirSync(where);
    execFileSync("mount", ["--bind", where, where]);
    await supervisor.start("a.service");
    expect(await supervisor.status("a.service")).toMatchObject({ active: "active" });
  });

  it("that lie over one another are all unmounted", async () => {
    const { where, unit } = await place();
    const { supervisor, states } = await startReal();
    await supervisor.load(unit, TMPFS);
    await supervisor.start(unit);
    execFileSync("mount", ["-t", "tmpfs", "tmpfs", where]);
    expect(await supervisor.stop(unit)).toBe("done");
    expect(states(unit).slice(-3)).toEqual(["unmounting", "unmounting", "dead"]);
  });
});

it("a unit that needs a path stops with its mount", async () => {
  const { supervisor } = await startHarness();
  await supervisor.load("srv-a.mount", TMPFS);
  const service = "[Service]\nExecStart=/bin/true\n";
  await supervisor.load("in.service", `[Unit]\nRequiresMountsFor=/srv/a/b\n${service}`);
  await supervisor.load("out.service", `[Unit]\nRequiresMountsFor=/srv/b\n${service}`);
  expect(supervisor.stopsWith("srv-a.mount")).toEqual(["in.service"]);
});

it("mounts are called by their places, and scopes are refused", async () => {
  const { supervisor } = await startHarness();
  expect(await supervisor.load("srv-a.mount", `${TMPFS}Where=/srv/b\n`)).toMatchObject({
    load: "bad-setting",
  });
  expect(await supervisor.load("srv-a.mount", `${TMPFS}RootDirectory=/srv\n`)).toMatchObject({
    load: "error",
  });
  expect(await supervisor.load("a.scope", "[Unit]\n")).toMatchObject({ load: "error" });
  await expect(supervisor.start("a.scope")).rejects.toThrow("cannot be loaded from a file");
});

it("automounts are not started where the kernel has none", async () => {
  const { supervisor, notes } = await startHarness();
  await supervisor.load("srv-a.mount", TMPFS);
  await supervisor.load("srv-a.automount", "[Automount]\n");
  expect(await supervisor.start("srv-a.automount")).toBe("failed");
  expect(await supervisor.status("srv-a.automount")).toMatchObject({ active: "inactive" });
  expect(await notes("srv-a.automount")).toContain(
    "The kernel does not support automounts (autofs).",
  );
});
