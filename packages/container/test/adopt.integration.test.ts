import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { cp, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { isAlive } from "@flotilla/test-support";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { encodeFrame, PROTOCOL_VERSION } from "../src/helper/protocol.js";
import { createRuntime, type LocalRuntime, type LocalSandbox } from "../src/index.js";
import { buildSources, HELPER } from "./built.js";
import { observe, temporaryDirectory, testRuntime, until } from "./support.js";

const DAEMON = fileURLToPath(new URL("./daemon.mjs", import.meta.url));
const ID = "victim.service";

const skip = !canCreateCgroups;
if (skip) console.warn("skipped: adopting needs cgroups, and root to make them");

let built: Awaited<ReturnType<typeof buildSources>>;
beforeAll(async () => {
  built = await buildSources();
}, 60_000);
afterAll(() => built.remove());

interface Daemon {
  readonly process: ChildProcess;
  readonly helper: number;
  readonly pids: readonly number[];
}

/** This process's own. */
function helpers(): number[] {
  const children = readFileSync(`/proc/${process.pid}/task/${process.pid}/children`, "utf8");
  const isHelper = (pid: string) => /^flotilla-/.test(readFileSync(`/proc/${pid}/comm`, "utf8"));
  return children.split(" ").filter(Boolean).filter(isHelper).map(Number);
}

/** A daemon whose unit has said "ready". */
async function startDaemon(options: object): Promise<Daemon> {
  const child = spawn(
    process.execPath,
    [DAEMON, JSON.stringify({ helper: HELPER, module: built.module, ...options })],
    { stdio: ["ignore", "pipe", "inherit"] },
  );
  onTestFinished(() => void child.kill("SIGKILL"));
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  return { process: child, ...JSON.parse(line.toString()) };
}

async function killed(daemon: Daemon): Promise<void> {
  daemon.process.kill("SIGKILL");
  await once(daemon.process, "exit");
}

function listen(sandbox: LocalSandbox): {
  output: () => string;
  notified: string[];
  empties: () => number;
} {
  let output = "";
  let empties = 0;
  const notified: string[] = [];
  sandbox.onOutput = ({ data }) => {
    output += Buffer.from(data).toString();
  };
  sandbox.onNotify = (message) => notified.push(JSON.stringify(message));
  sandbox.onEmpty = () => {
    empties += 1;
  };
  return { output: () => output, notified, empties: () => empties };
}

const NOTIFY =
  'use Socket; socket(S,AF_UNIX,SOCK_DGRAM,0); send(S,"STATUS=gap",0,pack_sockaddr_un($ENV{NOTIFY_SOCKET}))';

/** As sched(7) numbers them: 0 is the usual one, 2 goes before it. */
function policyOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
  return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[38]);
}

const canUseRealTime = spawnSync("chrt", ["-r", "1", "true"]).status === 0;

test.skipIf(skip || !canUseRealTime)(
  "a helper without a daemon goes before all others, and its units do not",
  async () => {
    const directory = await temporaryDirectory();
    const daemon = await startDaemon({
      directory,
      adoptMs: 60_000,
      script: "echo ready; sleep 1000",
    });
    expect(policyOf(daemon.helper)).toBe(0);
    await killed(daemon);
    await until(() => policyOf(daemon.helper) === 2);
    const runtime = await testRuntime({ directory, adoptMs: 60_000 });
    expect(policyOf(daemon.helper)).toBe(0);
    const { sandbox } = await observe(runtime);
    const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
    expect([...daemon.pids, sleep.pid].map(policyOf)).toEqual([...daemon.pids.map(() => 0), 0]);
  },
);

test.skipIf(skip)(
  "a killed daemon's processes keep running, and their events are reported after adoption",
  async () => {
    const directory = await temporaryDirectory();
    const go = join(directory, "go");
    const script = `echo ready; until [ -e ${go} ]; do sleep 0.02; done; echo gap; perl -e '${NOTIFY}'; rm ${go}; until [ -e ${go} ]; do sleep 0.02; done; echo after; exit 7`;
    const daemon = await startDaemon({ directory, adoptMs: 60_000, note: "kept", script });
    await killed(daemon);
    await writeFile(go, "");
    await until(() => !existsSync(go));
    const runtime: LocalRuntime = await testRuntime({ directory, adoptMs: 60_000 });
    expect(runtime.helperPid).toBe(daemon.helper);
    expect(runtime.remains?.sandboxes).toEqual([ID]);
    expect(runtime.remains?.notes.get("n")).toBe("kept");
    const sandbox = await runtime.adopt(ID);
    const received = listen(sandbox);
    await until(() => received.output() === "gap\n" && received.notified.length > 0);
    expect(received.notified).toEqual(['{"STATUS":"gap"}']);
    const [process] = sandbox.adopted!;
    expect(process?.tag).toBe("main");
    expect(daemon.pids).toContain(process?.pid);
    expect(await sandbox.pids()).toContain(process!.pid);
    await writeFile(go, "");
    expect(await process!.exited).toEqual({ type: "exited", code: 7 });
    await until(() => received.empties() > 0);
    expect(received.output()).toBe("gap\nafter\n");
    // The sandbox is whole: it runs more, and goes.
    const more = await sandbox.exec({ path: "true", argv: ["true"], environment: {} });
    expect(await more.exited).toEqual({ type: "exited", code: 0 });
    await sandbox.delete();
    expect((await runtime.create({ id: ID, notify: false })).id).toBe(ID);
  },
);

test.skipIf(skip)("an exit while no daemon runs is not lost", async () => {
  const directory = await temporaryDirectory();
  const go = join(directory, "go");
  const script = `echo ready; until [ -e ${go} ]; do sleep 0.02; done; exit 9`;
  const daemon = await startDaemon({ directory, adoptMs: 60_000, script });
  await killed(daemon);
  await writeFile(go, "");
  await until(() => !daemon.pids.some(isAlive));
  const runtime = await testRuntime({ directory, adoptMs: 60_000 });
  const sandbox = await runtime.adopt(ID);
  const received = listen(sandbox);
  expect(await sandbox.adopted![0]!.exited).toEqual({ type: "exited", code: 9 });
  await until(() => received.empties() > 0);
});

test.skipIf(skip)(
  "if no daemon adopts in time, everything is stopped and the next run starts clean",
  async () => {
    const directory = await temporaryDirectory();
    const daemon = await startDaemon({ directory, adoptMs: 100, script: "echo ready; sleep 1000" });
    await killed(daemon);
    await until(() => ![...daemon.pids, daemon.helper].some(isAlive));
    const runtime = await testRuntime({ directory, adoptMs: 100 });
    expect(runtime.remains).toBeUndefined();
  },
);

test.skipIf(skip)("a lease that runs out is the deadline, not adoptMs", async () => {
  const directory = await temporaryDirectory();
  const daemon = await startDaemon({
    directory,
    adoptMs: 60_000,
    hold: 300,
    script: "echo ready; sleep 1000",
  });
  await killed(daemon);
  // `until` waits for less than adoptMs.
  await until(() => !isAlive(daemon.helper));
});

test.skipIf(skip).each(["auto", "none"] as const)(
  "a leased sandbox stops when the lease expires, even with a live daemon, cgroups %s",
  async (cgroups) => {
    const runtime = await testRuntime({ adoptMs: 60_000, cgroups });
    const run = async (id: string, leased: boolean) => {
      const sandbox = await runtime.create({ id, notify: false, leased });
      const start = () => sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
      return { start, first: await start() };
    };
    const free = await run("free.service", false);
    const leased = await run("leased.service", true);
    runtime.hold(300);
    expect(await leased.first.exited).toMatchObject({ signal: "SIGKILL" });
    const refusal = "the lease of leased.service has expired";
    await expect(leased.start()).rejects.toThrow(refusal);
    expect(isAlive(free.first.pid)).toBe(true);
    // Another helper knows it, too.
    for (const pid of helpers()) process.kill(pid, "SIGKILL");
    const answer = () =>
      leased.start().then(
        () => "started",
        (error: Error) => error.message,
      );
    await until(async () => (await answer()).includes(refusal));
    runtime.hold(60_000);
    expect(isAlive((await leased.start()).pid)).toBe(true);
  },
);

test.skipIf(skip)("a lease is not extended by reaching a busy helper late", async () => {
  const runtime = await testRuntime({ adoptMs: 60_000 });
  const sandbox = await runtime.create({ id: "leased.service", notify: false, leased: true });
  const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
  // As if what is said now was said ten minutes ago, and read only now.
  const heldMs = 10 * 60_000;
  const writtenAt = process.hrtime.bigint() - BigInt(heldMs) * 1_000_000n;
  const clock = vi.spyOn(process.hrtime, "bigint").mockReturnValueOnce(writtenAt);
  onTestFinished(() => clock.mockRestore());
  runtime.hold(heldMs);
  expect(await sleep.exited).toMatchObject({ signal: "SIGKILL" });
});

test.skipIf(skip)("a fence kills its sandbox, also a survivor without a daemon", async () => {
  const options = { directory: await temporaryDirectory(), adoptMs: 60_000 };
  const first = await testRuntime(options);
  expect(first.canFence).toBe(true);
  const run = async (id: string) => {
    const sandbox = await first.create({ id, notify: false });
    const start = () => sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
    first.setSurvivor(id, true);
    return { start, first: await start() };
  };
  const free = await run("free.service");
  const fenced = await run(ID);
  first.fence(ID, performance.now() + 100);
  expect(await fenced.first.exited).toMatchObject({ signal: "SIGKILL" });
  await expect(fenced.start()).rejects.toThrow(`the lease of ${ID} has expired`);
  first.fence(ID, undefined);
  const { pid } = await fenced.start();
  first.hold(1);
  const deadline = performance.now() + 500;
  first.fence(ID, deadline);
  await first.detach();
  await until(() => !isAlive(pid));
  expect(isAlive(free.first.pid)).toBe(true);
  await using second = await testRuntime(options);
  expect(second.fenced()).toEqual([ID]);
  // A pause between the readings of two clocks shifts it.
  expect(Math.abs(second.inheritedFence(ID) - deadline)).toBeLessThan(5_000);
  expect(second.inheritedFence("free.service")).toBeUndefined();
});

test.skipIf(skip)("a runtime that adopted its helper can hand over again", async () => {
  const options = { directory: await temporaryDirectory(), adoptMs: 60_000 };
  await (await testRuntime(options)).detach();
  const second = await testRuntime(options);
  const sandbox = await second.create({ id: ID, notify: false });
  const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
  const onExit = vi.fn();
  void sleep.exited.then(onExit);
  await second.detach();
  await using third = await testRuntime(options);
  await third.adopt(ID);
  expect(onExit).not.toHaveBeenCalled();
  expect(isAlive(sleep.pid)).toBe(true);
});

test.skipIf(skip)(
  "nothing is left after a clean close, or if the next daemon does not adopt",
  async () => {
    const directory = await temporaryDirectory();
    const first = await testRuntime({ directory, adoptMs: 60_000 });
    const sandbox = await first.create({ id: ID, notify: false });
    const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
    await first.detach();
    expect(isAlive(sleep.pid)).toBe(true);
    const second = await testRuntime({ directory });
    expect(second.remains).toBeUndefined();
    await until(() => !isAlive(sleep.pid));
    await second[Symbol.asyncDispose]();
    const third = await testRuntime({ directory, adoptMs: 60_000 });
    const helper = third.helperPid;
    await third[Symbol.asyncDispose]();
    await until(() => !isAlive(helper));
  },
);

test.skipIf(skip)("a helper that another version left ends, and a new one starts", async () => {
  const directory = await temporaryDirectory();
  const other = join(await temporaryDirectory(), "helper");
  await cp(dirname(HELPER), other, { recursive: true });
  const script = join(other, basename(HELPER));
  const text = await readFile(script, "utf8");
  await writeFile(script, text.replace(/(VERSION +=>) \d+/, "$1 0"));
  const options = [`lock=${directory}`, `socket=${directory}`, "adopt-ms=60000"];
  const helper = spawn("perl", [script, ...options], { stdio: ["pipe", "pipe", "inherit"] });
  onTestFinished(() => void helper.kill("SIGKILL"));
  await once(helper.stdout, "data");
  const ended = once(helper, "exit");
  helper.stdin.end();
  const { shell } = await observe(await testRuntime({ directory, adoptMs: 60_000 }));
  expect(await ended).toEqual([0, null]);
  expect(await shell("true")).toEqual({ type: "exited", code: 0 });
});

test.skipIf(skip)("a helper whose time runs out while it is taken over is replaced", async () => {
  const directory = await temporaryDirectory();
  const socket = join(directory, "helper");
  const left = createServer((daemon) => {
    daemon.on("error", () => {});
    daemon.write(encodeFrame(["ready", String(PROTOCOL_VERSION), "1"]));
    daemon.once("data", () => {
      daemon.destroy();
      left.close();
    });
  }).listen(socket);
  onTestFinished(() => void left.close());
  await once(left, "listening");
  const { shell } = await observe(await testRuntime({ directory, adoptMs: 60_000 }));
  expect(await shell("true")).toEqual({ type: "exited", code: 0 });
});

test.skipIf(skip)("while a daemon has the helper, another one is refused", async () => {
  const directory = await temporaryDirectory();
  await testRuntime({ directory, adoptMs: 60_000 });
  await expect(createRuntime({ directory, adoptMs: 60_000, lockWaitMs: 40 })).rejects.toMatchObject(
    {
      code: "in-use",
    },
  );
});

test.skipIf(skip)(
  "an exiting helper keeps the socket of the helper of a recreated directory",
  async () => {
    const directory = await temporaryDirectory();
    const old = await startDaemon({ directory, adoptMs: 100, script: "echo ready; sleep 1000" });
    const sockets = () =>
      readdirSync(directory, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isSocket() && entry.name === "helper")
        .map((entry) => join(entry.parentPath, entry.name));
    const [socket] = sockets();
    rmSync(socket!);
    const successor = createServer().listen(socket);
    onTestFinished(() => void successor.close());
    await once(successor, "listening");
    await killed(old);
    await until(() => !isAlive(old.helper));
    expect(sockets()).toEqual([socket]);
  },
);

test.skipIf(skip)("parking loses no output with a helper that lacks the request", async () => {
  const directory = await temporaryDirectory();
  const helper = join(await temporaryDirectory(), basename(HELPER));
  await cp(dirname(HELPER), dirname(helper), { recursive: true });
  const text = await readFile(helper, "utf8");
  await writeFile(helper, text.replace(/(FEATURES => .*) park\b/, "$1"));
  const options = {
    directory,
    helper,
    adoptMs: 60_000,
    cgroupParent: `flotilla-test-${basename(directory)}`,
  };
  const first = await createRuntime(options);
  const sandbox = await first.create({ id: "db", notify: false });
  const before = listen(sandbox).output;
  await sandbox.exec({ path: "/usr/bin/seq", argv: ["seq", "100000000"], environment: {} });
  await until(() => before() !== "");
  await sandbox.park?.();
  expect(sandbox.unread?.({ pid: 1, stream: "stdout", data: Buffer.from("x") })).toBe(false);
  await first.detach();

  await using second = await createRuntime(options);
  const after = listen(await second.adopt("db")).output;
  await until(() => after().length > 100);
  const lines = `${before()}${after().slice(0, 100)}`.split("\n").slice(0, -1);
  expect(lines.findIndex((line, index) => line !== `${index + 1}`)).toBe(-1);
});

test.skipIf(skip)("only survivors outlast the wait for a daemon, and never block", async () => {
  const directory = await temporaryDirectory();
  const options = { directory, adoptMs: 100, cgroupParent: `flotilla-test-${basename(directory)}` };
  const open = (): Promise<LocalRuntime> => createRuntime({ ...options, helper: HELPER });
  const first = await open();
  const run = async (id: string, script: string) => {
    first.note?.(`state ${id}`, "up");
    const sandbox = await first.create({ id, notify: false });
    const argv = ["sh", "-c", script];
    return (await sandbox.exec({ path: "/bin/sh", argv, environment: { PATH: "/bin" } })).pid;
  };
  const [go, done] = [join(directory, "go"), join(directory, "done")];
  // 40 MB, which is more than the helper buffers.
  const lines = `yes ${"x".repeat(999)} | head -n 40000; echo last`;
  const flood = `until [ -e ${go} ]; do sleep 0.05; done; ${lines}; : > ${done}; exec sleep 100`;
  const pids = { db: await run("db", flood), web: await run("web", "exec sleep 100") };
  first.setSurvivor("db", true);
  await first.detach();
  await until(() => !isAlive(pids.web));
  await writeFile(go, "");
  await until(() => existsSync(done));

  const second = await open();
  expect(second.remains).toEqual({ sandboxes: ["db"], notes: new Map([["state db", "up"]]) });
  const chunks: Uint8Array[] = [];
  (await second.adopt("db")).onOutput = ({ data }) => chunks.push(data);
  await until(() => Buffer.concat(chunks.slice(-2)).includes("last\n"));
  const output = Buffer.concat(chunks).toString();
  const [notice = "", ...kept] = output.trimEnd().split("\n");
  expect(notice).toMatch(`flotilla: ${40_001 - kept.length} lines are missing`);
  expect(output.length).toBeLessThan(33 << 20);
  expect(isAlive(pids.db)).toBe(true);

  // Without its directory, no daemon could ever adopt it.
  await second.detach();
  rmSync(directory, { recursive: true });
  await until(() => !isAlive(pids.db));
});
