import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import type { PreparationHook, PreparationRequest, Prepared } from "../src/index.js";
import { FakeClock } from "./support/fake-clock.js";
import { startHarness, temporaryDirectory } from "./support/harness.js";

const A = "a.service";
const SLEEPS = "[Service]\nExecStart=/bin/sleep 60\n";
const WAIT_OPTIONS = { timeout: 20_000, interval: 5 };

/** A hook whose calls the test settles. It ignores the abort signal. */
function manualHook(name: string, calls: string[] = []) {
  const pending: (PreparationRequest & {
    resolve(value?: Prepared): void;
    reject(error: Error): void;
  })[] = [];
  const hook: PreparationHook = {
    name,
    prepare: (request) =>
      new Promise((resolve, reject) => {
        calls.push(`prepare ${name}`);
        pending.push({ ...request, resolve, reject });
      }),
    release: async () => void calls.push(`release ${name}`),
  };
  const next = () =>
    vi.waitFor(() => pending.shift() ?? Promise.reject(new Error("no call")), WAIT_OPTIONS);
  return { hook, next, calls };
}

describe("the preparation phase", () => {
  it("runs hooks in order, passes their variables on, and releases in reverse", async () => {
    const calls: string[] = [];
    const [first, second] = [manualHook("first", calls), manualHook("second", calls)];
    const { supervisor, output, states } = await startHarness({ hooks: [first.hook, second.hook] });
    const unit = "[Service]\nType=oneshot\nEnvironment=A=unit\nExecStart=/usr/bin/printenv A B\n";
    await supervisor.load(A, unit);
    const started = supervisor.start(A);
    (await first.next()).resolve({ environment: { A: "$first %i" } });
    (await second.next()).resolve({ environment: { B: "second" } });
    expect(await started).toBe("done");
    await expect.poll(() => calls, WAIT_OPTIONS).toHaveLength(4);
    expect(calls).toEqual(["prepare first", "prepare second", "release second", "release first"]);
    expect(await output(A)).toEqual(["$first %i", "second"]);
    expect(states(A).slice(0, 2)).toEqual(["preparing", "start"]);
  });

  it("is skipped by a unit to which no hook applies", async () => {
    const { hook, calls } = manualHook("images");
    const { supervisor, states } = await startHarness({
      hooks: [{ ...hook, applies: (model) => model.container !== undefined }],
    });
    await supervisor.load(A, SLEEPS);
    expect(await supervisor.start(A)).toBe("done");
    expect([states(A), calls]).toEqual([["running"], []]);
  });

  it("shows progress at a bounded rate and does not count towards TimeoutStartSec=", async () => {
    const { hook, next } = manualHook("images");
    const clock = new FakeClock(1_000_000);
    const { supervisor, notes } = await startHarness({ hooks: [hook], clock });
    await supervisor.load(A, `${SLEEPS}TimeoutStartSec=1\n`);
    const started = supervisor.start(A);
    const call = await next();
    for (let percent = 0; percent <= 50; percent++) call.progress(`Pulling\u001b ${percent}%`);
    clock.pass(250);
    await expect
      .poll(() => supervisor.status(A), WAIT_OPTIONS)
      .toMatchObject({ active: "activating", sub: "preparing", statusText: "Pulling  50%" });
    clock.pass(3_600_000);
    call.resolve();
    expect(await started).toBe("done");
    expect((await supervisor.status(A))?.statusText).toBe("");
    expect(await notes(A)).toEqual([`Starting ${A}...`, "Pulling  0%", `Started ${A}.`]);
  });

  it("stops without waiting for a hook, and prepares again only after its release", async () => {
    const { hook, next, calls } = manualHook("images");
    const { supervisor, output } = await startHarness({ hooks: [hook] });
    await supervisor.load(A, "[Service]\nType=oneshot\nExecStart=/usr/bin/printenv RUN\n");
    const canceled = supervisor.start(A);
    const stuck = await next();
    expect(await supervisor.stop(A)).toBe("done");
    expect([await canceled, stuck.signal.aborted]).toEqual(["canceled", true]);
    expect(await supervisor.status(A)).toMatchObject({ active: "inactive", result: "success" });

    await supervisor.unload(A);
    await supervisor.load(A, "[Service]\nType=oneshot\nExecStart=/usr/bin/printenv RUN\n");
    const started = supervisor.start(A);
    await expect.poll(() => supervisor.list()[0]?.sub, WAIT_OPTIONS).toBe("preparing");
    expect(calls).toEqual(["prepare images"]);
    stuck.resolve({ environment: { RUN: "stale" } });
    (await next()).resolve({ environment: { RUN: "fresh" } });
    expect(await started).toBe("done");
    expect(calls.slice(0, 3)).toEqual(["prepare images", "release images", "prepare images"]);
    expect(await output(A)).toEqual(["fresh"]);
  });

  it("fails the unit with the hook's message, and obeys Restart=", async () => {
    const { hook, next, calls } = manualHook("images");
    const { supervisor, reached, notes } = await startHarness({ hooks: [hook] });
    await supervisor.load(A, `${SLEEPS}Restart=on-failure\nRestartSec=1ms\n`);
    const started = supervisor.start(A);
    (await next()).reject(Object.assign(new Error("no such tag"), { hint: "build it" }));
    expect(await started).toBe("failed");
    expect(await reached(A, ({ sub }) => sub === "failed")).toMatchObject({
      result: "resources",
      statusText: "no such tag (hint: build it)",
    });
    (await next()).resolve();
    expect(await reached(A, ({ sub }) => sub === "running")).toMatchObject({ restarts: 1 });
    expect(calls).toEqual(["prepare images", "release images", "prepare images"]);
    expect(await notes(A)).toContain("Failed to prepare: no such tag (hint: build it)");
  });

  it("starts over if the unit's file is replaced meanwhile", async () => {
    const { hook, next } = manualHook("secrets");
    const { supervisor } = await startHarness({ hooks: [hook] });
    await supervisor.load(A, SLEEPS);
    const started = supervisor.start(A);
    const old = await next();
    await supervisor.load(A, `${SLEEPS}Nice=1\n`);
    await expect.poll(() => old.signal.aborted, WAIT_OPTIONS).toBe(true);
    old.reject(new Error("aborted"));
    const call = await next();
    expect(call.content).toContain("Nice=1");
    call.resolve();
    expect(await started).toBe("done");
  });

  it("refuses a credential whose name leaves the directory", async () => {
    const directory = await temporaryDirectory();
    const credentials = { "../../escaped": Buffer.from("x") };
    const prepare = async () => ({ files: { directory, credentials } });
    const { supervisor, notes } = await startHarness({ hooks: [{ name: "secrets", prepare }] });
    await supervisor.load(A, SLEEPS);
    expect(await supervisor.start(A)).toBe("failed");
    expect((await notes(A)).join()).toContain("invalid credential name");
    await expect(readFile(join(directory, "escaped"))).rejects.toThrow("ENOENT");
  });

  it("refuses a container unit if there are no hooks, and fails it if none has an image", async () => {
    const unit = "[Container]\nImage=localhost/a\n";
    const bare = await startHarness();
    expect((await bare.supervisor.load(A, unit)).load).toBe("error");
    await expect(bare.supervisor.start(A)).rejects.toThrow("is a container unit");
    const { supervisor } = await startHarness({
      hooks: [{ name: "secrets", prepare: async () => undefined }],
    });
    await supervisor.load(A, unit);
    expect(await supervisor.start(A)).toBe("failed");
    expect((await supervisor.status(A))?.statusText).toMatch(/cannot provide container images/);
  });
});
