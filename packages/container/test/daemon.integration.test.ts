import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { isAlive } from "@flotilla/test-support";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { removeTree } from "../src/cgroup/tree.js";
import { createRuntime } from "../src/index.js";
import { buildSources, HELPER } from "./built.js";
import { exists, observe, temporaryDirectory, testRuntime, until } from "./support.js";

const DETACHING =
  "trap '' TERM; setsid sh -c \"trap '' TERM; sleep 1000 & echo ready; wait\" & while :; do sleep 1; done";

interface Daemon {
  readonly process: ChildProcess;
  readonly helper: number;
  readonly pids: readonly number[];
  /** Limits that do not hold. */
  readonly ignored: readonly string[];
}

let built: Awaited<ReturnType<typeof buildSources>>;
beforeAll(async () => {
  built = await buildSources();
});
afterAll(() => built.remove());

const DAEMON = fileURLToPath(new URL("./daemon.mjs", import.meta.url));

/** Starts test/daemon.mjs from the sources, with descriptor 100 open, and waits until its unit runs. */
async function startDaemon(
  options: object,
  script = 'exec "$0" "$@" 100</dev/null',
): Promise<Daemon> {
  const argument = JSON.stringify({ helper: HELPER, module: built.module, ...options });
  const child = spawn("/bin/bash", ["-c", script, process.execPath, DAEMON, argument], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const [line] = (await once(child.stdout!, "data")) as [Buffer];
  return { process: child, ...JSON.parse(line.toString()) };
}

describe.each(["auto", "none"] as const)("the daemon dies, cgroups %s", (cgroups) => {
  test("SIGKILL of the daemon leaves no process of its units, and the next run starts clean", async () => {
    const directory = await temporaryDirectory();
    const daemon = await startDaemon({ directory, cgroups, script: DETACHING });
    expect(daemon.pids.length).toBeGreaterThanOrEqual(3);
    expect(await readdir(`/proc/${daemon.process.pid}/fd`)).toContain("100");
    expect(await readdir(`/proc/${daemon.pids[0]}/fd`)).not.toContain("100");
    daemon.process.kill("SIGKILL");
    await until(() => ![...daemon.pids, daemon.helper].some(isAlive));
    const { shell } = await observe(await testRuntime({ directory, cgroups }), {
      id: "victim.service",
    });
    expect(await shell("exit 4")).toEqual({ type: "exited", code: 4 });
  });
});

/** cgroup v2 with controllers, and the right to pass them on. */
const CAN_LIMIT =
  canCreateCgroups &&
  existsSync("/sys/fs/cgroup/cgroup.controllers") &&
  readFileSync("/sys/fs/cgroup/cgroup.controllers", "utf8").includes("memory");

test.runIf(CAN_LIMIT)("in a container, the daemon makes room for limits", async () => {
  await writeFile("/sys/fs/cgroup/cgroup.subtree_control", "+memory +pids");
  const cgroup = await mkdtemp("/sys/fs/cgroup/flotilla-test-container-");
  onTestFinished(() => until(() => removeTree(cgroup)));
  const daemon = await startDaemon(
    {
      directory: await temporaryDirectory(),
      script: "echo ready; sleep 1000",
      limits: { memoryMaxBytes: 64 << 20, tasksMax: 10 },
    },
    `echo $$ >${cgroup}/cgroup.procs
    exec unshare --cgroup --mount sh -c 'umount /sys/fs/cgroup; mount -t cgroup2 none /sys/fs/cgroup; exec "$0" "$@"' "$0" "$@"`,
  );
  expect(daemon.ignored).toEqual([]);
  daemon.process.kill("SIGKILL");
  await until(() => ![...daemon.pids, daemon.helper].some(isAlive));
});

test("SIGKILL of the helper kills its children and is reported; the next exec has a new helper", async ({
  skip,
}) => {
  const runtime = await testRuntime();
  if (runtime.cgroups === "none") return skip("no cgroups: each sandbox has a helper of its own");
  const { sandbox, empties, shell } = await observe(runtime);
  const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], environment: {} });
  await sleep.executed;
  const old = runtime.helperPid;
  process.kill(old, "SIGKILL");
  expect(await sleep.exited).toMatchObject({ type: "signaled", signal: "SIGKILL" });
  await until(() => empties.length > 0 && !isAlive(sleep.pid));
  expect(await shell("exit 5")).toEqual({ type: "exited", code: 5 });
  expect(runtime.helperPid).not.toBe(old);
});

test("daemon and helper killed at once: the next run with the same parent removes the leftovers", async () => {
  const directory = await temporaryDirectory();
  const cgroupParent = `flotilla-test/left-${process.pid}`;
  const daemon = await startDaemon({ directory, cgroupParent, script: DETACHING });
  daemon.process.kill("SIGSTOP");
  process.kill(daemon.helper, "SIGKILL");
  daemon.process.kill("SIGKILL");
  const runtime = await testRuntime({ directory, cgroupParent });
  if (runtime.cgroups !== "none") await until(() => !daemon.pids.some(isAlive));
  const { shell } = await observe(runtime, { id: "victim.service" });
  expect(await shell("exit 6")).toEqual({ type: "exited", code: 6 });
  for (const pid of daemon.pids.filter(isAlive)) process.kill(pid, "SIGKILL");
});

test("with a grace, TERM comes first", async () => {
  const directory = await temporaryDirectory();
  const file = join(directory, "terminated");
  const script = `trap 'echo > ${file}; exit 0' TERM; echo ready; while :; do sleep 0.05; done`;
  const daemon = await startDaemon({ directory, graceMs: 20_000, script });
  daemon.process.kill("SIGKILL");
  await until(() => exists(file));
  await until(() => !isAlive(daemon.helper));
});

test("two runtimes on one directory: the second is refused", async () => {
  const directory = await temporaryDirectory();
  await testRuntime({ directory });
  await expect(createRuntime({ directory, lockWaitMs: 40 })).rejects.toMatchObject({
    code: "in-use",
  });
});

test("no perl: a clear error that names the package", async () => {
  const directory = await temporaryDirectory();
  await expect(createRuntime({ directory, perl: "/no/such/perl" })).rejects.toMatchObject({
    code: "helper-unavailable",
    message: expect.stringContaining("perl-base"),
  });
});
