import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { open, releaseFile, scratch, tree } from "../../test/releases.js";
import { DirectorySlots, installLauncher } from "../index.js";

const LONG = { aliveMs: 600_000, totalMs: 600_000 };
const WAIT = { timeout: 60_000, interval: 20 };

/** A machine whose installed release logs its start and exits. Releases log to the same file. */
async function machine() {
  const directory = join(scratch(), "update");
  const log = `${directory}.log`;
  const installed = tree(`echo "old $*" >> ${log}; exit 7`);
  const launcher = await installLauncher(directory, {
    tree: installed,
    version: "1.0.0",
    format: 1,
  });
  const slotsOf = (slot) => new DirectorySlots({ directory, slot, launcherPid: 0, exit() {} });
  const slots = slotsOf("a");
  const starts = () =>
    existsSync(log) ? readFileSync(log, "utf8").split("\n").filter(Boolean) : [];
  const stage = async (script) => {
    const file = await releaseFile("2.0.0", tree(`echo "new $*" >> ${log}; ${script}`));
    await slots.stage(await open(file));
    return file;
  };
  const launch = () => {
    const child = spawn(launcher, ["x"], { stdio: "ignore" });
    onTestFinished(() => void child.kill("SIGKILL"));
    return { child, exited: once(child, "exit").then(([code]) => code) };
  };
  const reasons = async () => Object.values((await slots.status()).failed);
  return { installed, slots, slotsOf, starts, stage, launch, reasons };
}

it("starts a staged release only once it is activated, and keeps it once it is good", async () => {
  const { installed, slots, slotsOf, starts, stage, launch } = await machine();
  await stage("exec sleep 600");
  expect(await launch().exited).toBe(7);
  await slots.activate(LONG);
  await expect(slots.markGood()).rejects.toMatchObject({ code: "busy" });
  await expect(stage("")).rejects.toMatchObject({ code: "busy" });
  const { child, exited } = launch();
  await expect.poll(starts, WAIT).toEqual(["old x", "new x"]);
  const updated = slotsOf("b");
  await updated.markGood();
  expect(await updated.status()).toMatchObject({
    current: { version: "2.0.0" },
    passive: { id: "installed" },
    isTrial: false,
    running: "current",
  });
  child.kill("SIGTERM");
  expect(await exited).toBe(128 + 15);

  await updated.stage(await open(await releaseFile("3.0.0")));
  expect(existsSync(join(installed, "bin/flotillad"))).toBe(true);
});

it("rolls back after three crashes, and never tries that release again", async () => {
  const { slots, starts, stage, launch, reasons } = await machine();
  const file = await stage("exit 3");
  await slots.activate(LONG);
  expect(await launch().exited).toBe(7);
  expect(starts()).toEqual(["new x", "new x", "new x", "old x"]);
  expect(await reasons()).toEqual(["it used up its start attempts; the last exited with status 3"]);
  await expect(slots.activate(LONG)).rejects.toMatchObject({ code: "bad-release" });
  await expect(slots.stage(await open(file))).rejects.toMatchObject({ code: "bad-release" });
});

it("counts attempts across kills of the launcher", async () => {
  const { slots, starts, stage, launch } = await machine();
  await stage("exec sleep 600");
  await slots.activate(LONG);
  for (const attempt of [1, 2, 3]) {
    const { child, exited } = launch();
    await expect.poll(starts, WAIT).toHaveLength(attempt);
    child.kill("SIGKILL");
    await exited;
  }
  expect(await launch().exited).toBe(7);
});

it.for([
  ["never reports", "exec sleep 600", { aliveMs: 1 }, /did not rejoin/],
  [
    "reports but never commits",
    "while kill -URG $FLOTILLAD_LAUNCHER; do sleep 0.1; done",
    { totalMs: 1 },
    /not healthy within 1 s/,
  ],
])("rolls back a release that %s", async ([, script, limits, reason]) => {
  const { slots, slotsOf, stage, launch, reasons } = await machine();
  await stage(script);
  await slots.activate({ ...LONG, ...limits });
  expect(await launch().exited).toBe(7);
  expect(await reasons()).toEqual([expect.stringMatching(reason)]);
  await expect(slotsOf("b").markGood()).rejects.toMatchObject({ code: "bad-release" });
});

it("leaves the passive slot empty if a payload is damaged or has no daemon", async () => {
  const { slots, stage } = await machine();
  const file = await stage("");
  appendFileSync(file, "\0");
  await expect(slots.stage(await open(file))).rejects.toMatchObject({ code: "bad-signature" });
  expect((await slots.status()).passive).toBeUndefined();
  const other = await releaseFile("2.0.0", tree("", "other"));
  await expect(slots.stage(await open(other))).rejects.toThrow("it has no bin/flotillad");
  await expect(slots.activate(LONG)).rejects.toThrow("the passive slot is empty");
});
