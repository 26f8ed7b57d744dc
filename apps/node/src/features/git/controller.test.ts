// Runs the steps of one project with a sandbox that ends only when it is killed.
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GIT_LIMITS } from "@flotilla/client";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { GitController } from "./controller.js";
import { runSandbox } from "./sandbox/sandbox.js";
import { newSettings } from "./settings.js";
import { describeFollow } from "./state.js";

vi.mock("./sandbox/sandbox.js", () => ({ runSandbox: vi.fn(), USER_ID: process.getuid?.() }));
vi.mock("./remote.js", async (original) => ({ ...(await original()), whyNoGit: () => undefined }));
vi.mock("node:fs/promises", async (original) => ({ ...(await original()), chown: vi.fn() }));
vi.mock("./earlier-files.js", () => ({ readEarlier: async () => ({ earlier: { files: [] } }) }));

const id = "a".repeat(40);
const NEW_COMMIT = { newest: { id, at: 0 } };

/** Starts the controller, and resolves once the first sandbox runs and has printed `stdout`. */
async function start(fields, stdout = "") {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const started = Promise.withResolvers<AbortSignal>();
  vi.mocked(runSandbox).mockImplementation(async ({ signal, onOutput }) => {
    if (stdout) onOutput();
    started.resolve(signal);
    await once(signal, "abort");
    return { status: null, stdout, stderr: "" };
  });

  const stored = { value: { ...newSettings("git@forge:shop", 1).record, ...fields } };
  const view = {
    engine: { createRevision: 1 },
    records: { gitFollow: new Map([["shop", stored]]), deployment: new Map() },
    onChange: vi.fn(() => () => undefined),
  };
  const follows = {
    find: () => stored.value,
    async update(_project, change) {
      stored.value = change(stored.value).record;
    },
  };
  const directory = mkdtempSync(join(tmpdir(), "flotilla-git-"));
  const parts = {
    view,
    follows,
    vault: { read: async () => undefined },
    api: { createListenerFor: () => createServer() },
    workDirectory: async () => directory,
  };
  const controller = new GitController(parts, { leading: true }, pino({ level: "silent" }));
  onTestFinished(async () => {
    vi.useRealTimers();
    await controller.close();
    rmSync(directory, { recursive: true });
  });

  await controller.run(1);
  const shown = () => describeFollow("shop", stored.value);
  return { controller, view, stored, signal: await started.promise, shown };
}

it.each([
  ["a poll", GIT_LIMITS.pollMs, {}, "", "unreachable", "it took over 30 s"],
  ["a download", GIT_LIMITS.fetchMs, NEW_COMMIT, "", "failed", "download took more than 5 min"],
  ["a deployment", GIT_LIMITS.deployMs, NEW_COMMIT, `commit ${id} x`, "failed", "than 60 min"],
])("ends %s at its time limit", async (_, limitMs, fields, stdout, state, cause) => {
  const { signal, shown } = await start(fields, stdout);
  vi.advanceTimersByTime(limitMs - 1);
  expect(signal.aborted).toBe(false);

  vi.advanceTimersByTime(1);
  await expect.poll(shown).toMatchObject({ state });
  expect(shown().obstacle.message).toContain(cause);
});

it("ends a run and pauses if a user stops the project meanwhile", async () => {
  const { view, signal, shown } = await start(NEW_COMMIT);
  const value = { action: "stop", author: "the unix socket", phase: "preparing" };
  view.records.deployment.set("shop/1", { value, createRevision: 2 });
  view.onChange.mock.calls[0][0]();

  expect(signal.aborted).toBe(true);
  await expect.poll(shown).toMatchObject({ state: "paused" });
});

it("stores the services that a user has stopped, without a pause", async () => {
  const { controller, view, stored } = await start({});
  const value = { action: "stop", phase: "done", tasks: [{ service: "web" }] };
  view.records.deployment.set("shop/1", { value, createRevision: 2 });
  await controller.run(1);

  expect(stored.value.stopped).toEqual(["web"]);
  expect(stored.value.paused).toBeUndefined();
});
