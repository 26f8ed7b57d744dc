import { existsSync } from "node:fs";
import { chmod } from "node:fs/promises";
import { join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { isAlive } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { createSupervisor, type PreparationHook } from "../src/index.js";
import { collect, endAfterTest, temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE } from "./support/real.js";

const A = "a.service";
const SLEEPS = "[Service]\nExecStart=/bin/sleep 60\n";
const WAIT_OPTIONS = { timeout: 20_000, interval: 5 };
const signal = new AbortController().signal;

const openRuntime = (directory: string) =>
  createRuntime({ directory: join(directory, "runtime"), adoptMs: 60_000 });

async function open(directory: string, hooks: readonly PreparationHook[] = []) {
  const runtime = await openRuntime(directory);
  const supervisor = await createSupervisor({
    runtime,
    directory: join(directory, "state"),
    hooks,
  });
  endAfterTest(supervisor);
  const journal = async () => (await collect(supervisor.journal(A))).map(({ message }) => message);
  return { supervisor, runtime, journal };
}

/** Starts a unit and detaches from it; returns its main process. */
async function leaveRunning(directory: string, unit: string, hooks: PreparationHook[] = []) {
  const { supervisor } = await open(directory, hooks);
  await supervisor.load(A, unit);
  expect(await supervisor.start(A)).toBe("done");
  const pid = (await supervisor.status(A))?.mainPid ?? 0;
  await supervisor.detach();
  return pid;
}

async function rewriteNotes(directory: string, change: (key: string, note: string) => string) {
  const runtime = await openRuntime(directory);
  for (const [key, note] of runtime.remains?.notes ?? []) runtime.note?.(key, change(key, note));
  await runtime.detach();
}

const command = (...argv: string[]) =>
  ({
    path: argv[0]!,
    argv,
    ignoreFailure: false,
    noEnvironmentExpansion: true,
    privileges: "default",
  }) as const;

describe.skipIf(CANNOT_SHARE)("prepared processes", () => {
  it("get credentials and files as their user, and leave no mount point on the host", async () => {
    const directory = await temporaryDirectory();
    await chmod(directory, 0o711);
    const path = `/run/secrets/file-${process.pid}`;
    const files = {
      directory,
      credentials: { token: Buffer.from("from the hook\n") },
      mounts: [{ path, content: Buffer.from("mounted\n"), mode: 0o440 }],
    };
    const { supervisor, journal } = await open(directory, [
      { name: "secrets", prepare: async () => ({ files }) },
    ]);
    await supervisor.load(
      A,
      `[Service]\nType=oneshot\nUser=nobody\nSetCredential=own:from the unit\\n
ExecStart=/bin/cat %d/token \${CREDENTIALS_DIRECTORY}/own ${path}
ExecStart=/usr/bin/stat -c "%%U %%a" ${path}\n`,
    );
    expect(await supervisor.start(A), (await journal()).join("\n")).toBe("done");
    expect(await journal()).toEqual(
      expect.arrayContaining(["from the hook", "from the unit", "mounted", "nobody 440"]),
    );
    expect(existsSync(path)).toBe(false);
  });

  it("are adopted through the hook, and no note holds a prepared value", async () => {
    const directory = await temporaryDirectory();
    const calls: string[] = [];
    const call = (name: string) => async () => {
      calls.push(name);
      return { environment: { TOKEN: "hunter2" } };
    };
    const release = async () => void calls.push("release");
    const hook = { name: "secrets", prepare: call("prepare"), adopt: call("adopt"), release };
    const pid = await leaveRunning(directory, SLEEPS, [hook]);
    const { supervisor, runtime } = await open(directory, [hook]);
    const test = command("/bin/sh", "-c", 'test "$TOKEN" = hunter2');
    expect(await supervisor.exec(A, test, { signal })).toEqual({ type: "exited", code: 0 });
    expect(await supervisor.status(A)).toMatchObject({ sub: "running", mainPid: pid });
    expect([...runtime.remains!.notes.values()].join()).toContain("sleep");
    expect([...runtime.remains!.notes.values()].join()).not.toContain("hunter2");
    await supervisor.stop(A);
    await expect.poll(() => calls, WAIT_OPTIONS).toEqual(["prepare", "adopt", "release"]);
  });

  it.each([
    ["fails", () => Promise.reject(new Error("no quorum"))],
    [
      "hangs",
      ({ signal }: { signal: AbortSignal }) =>
        new Promise<undefined>((resolve) => {
          signal.addEventListener("abort", () => resolve(undefined));
        }),
    ],
  ])("keep running and can be stopped if the adoption hook %s", async (_, adopt) => {
    const directory = await temporaryDirectory();
    const hook = { name: "secrets", prepare: async () => undefined, adopt };
    const pid = await leaveRunning(directory, `${SLEEPS}ExecStop=/bin/echo bye\n`, [hook]);
    const { supervisor, journal } = await open(directory, [hook]);
    expect(await supervisor.status(A)).toMatchObject({ sub: "running", mainPid: pid });
    expect(await supervisor.stop(A)).toBe("done");
    expect(await journal()).toContain("bye");
    expect(isAlive(pid)).toBe(false);
  });

  it("are prepared again if the supervisor left in the middle", async () => {
    const directory = await temporaryDirectory();
    const before = await open(directory, [{ name: "slow", prepare: () => new Promise(() => {}) }]);
    await before.supervisor.load(A, SLEEPS);
    before.supervisor.start(A).catch(() => {});
    await expect.poll(() => before.supervisor.list()[0]?.sub, WAIT_OPTIONS).toBe("preparing");
    await before.supervisor.detach();
    const { supervisor } = await open(directory, [{ name: "slow", prepare: async () => ({}) }]);
    await expect.poll(() => supervisor.list()[0]?.sub, WAIT_OPTIONS).toBe("running");
  });
});

describe.skipIf(CANNOT_SHARE)("handover state", () => {
  const ofState =
    (change: (state: Record<string, unknown>) => unknown) => (key: string, note: string) =>
      key.startsWith("state ") ? JSON.stringify(change(JSON.parse(note))) : note;

  it.each([
    ["without a version", ofState(({ version: _, ...state }) => state)],
    ["of a newer version", ofState(() => ({ version: 99, phase: "up" }))],
    ["that is damaged", (key: string, note: string) => (key.startsWith("state ") ? "{" : note)],
    [
      "with a file that this version refuses",
      (_: string, note: string) => note.replaceAll("ExecStart=/bin/sleep 60", "Future=yes"),
    ],
  ])("%s leaves the unit running until it is stopped", async (_, change) => {
    const directory = await temporaryDirectory();
    const pid = await leaveRunning(directory, SLEEPS);
    await rewriteNotes(directory, change);
    const { supervisor } = await open(directory);
    await supervisor.start(A).catch(() => {});
    expect(await supervisor.status(A)).toMatchObject({ active: "active", mainPid: pid });
    expect(isAlive(pid)).toBe(true);
    expect(await supervisor.stop(A)).toBe("done");
    expect(isAlive(pid)).toBe(false);
  });

  it("of a newer version is kept for that version", async () => {
    const directory = await temporaryDirectory();
    await leaveRunning(directory, SLEEPS);
    await rewriteNotes(
      directory,
      ofState(() => ({ version: 99 })),
    );
    await (await open(directory)).supervisor.detach();
    const { runtime } = await open(directory);
    expect(runtime.remains?.notes.get(`state ${A}`)).toBe('{"version":99}');
  });
});
