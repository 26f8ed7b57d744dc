import { randomUUID } from "node:crypto";
import {
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { isAlive } from "@flotilla/test-support";
import { canChangeUser, canMount, canWriteToRun } from "@flotilla/test-support/abilities";
import { parseExecLine } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { FakeClock } from "./support/fake-clock.js";
import { temporaryDirectory } from "./support/harness.js";
import { CANNOT_RUN, startReal } from "./support/real.js";

const A = "a.service";
const SLEEP = "ExecStart=/bin/sleep 60";

if (CANNOT_RUN) console.warn(`skipped: ${CANNOT_RUN}`);

/** nss-systemd(8) reads users from /run/userdb, too. */
const KNOWS_MORE_USERS =
  canWriteToRun &&
  existsSync("/etc/nsswitch.conf") &&
  /^passwd:.*\bsystemd\b/m.test(readFileSync("/etc/nsswitch.conf", "utf8"));

/** A notifier in one line: sends what it is given to NOTIFY_SOCKET, from its own pid. */
const NOTIFY =
  'use Socket; socket(S,AF_UNIX,SOCK_DGRAM,0); sub n { send(S,join("\\n",@_),0,pack_sockaddr_un($ENV{NOTIFY_SOCKET})) or die $! }';

/** Some kernels take no entries from programs, or give none. */
function hasKernelLog(): boolean {
  const mark = `flotilla-${randomUUID()}`;
  try {
    writeFileSync("/dev/kmsg", `<31>${mark}\n`);
    return kernelLog().some((entry) => entry.includes(mark));
  } catch {
    return false;
  }
}

function kernelLog(): readonly string[] {
  const file = openSync("/dev/kmsg", constants.O_RDWR | constants.O_NONBLOCK);
  try {
    const entries: string[] = [];
    for (let one = nextEntry(file); one !== undefined; one = nextEntry(file)) entries.push(one);
    return entries;
  } finally {
    closeSync(file);
  }
}

/** Each read gives one; undefined after the newest. */
function nextEntry(file: number): string | undefined {
  const entry = Buffer.alloc(8192);
  try {
    return entry.toString("utf8", 0, readSync(file, entry));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // The oldest were just overwritten.
    if (code === "EPIPE") return "";
    if (code === "EAGAIN") return undefined;
    throw error;
  }
}

describe.skipIf(CANNOT_RUN)("over @flotilla/container", () => {
  it("simple: runs, is watched, stops", async () => {
    const { supervisor, states, output } = await startReal();
    await supervisor.load(
      A,
      "[Service]\nExecStart=/bin/sh -c 'echo out; echo err >&2; exec sleep 60'\n",
    );
    expect(await supervisor.start(A)).toBe("done");
    const { mainPid } = (await supervisor.status(A))!;
    expect(isAlive(mainPid)).toBe(true);
    // Started means forked: the shell may not have come to its first line yet.
    await expect.poll(async () => (await output(A)).length).toBe(2);
    expect(await supervisor.stop(A)).toBe("done");
    expect(states(A)).toEqual(["running", "stop-sigterm", "dead"]);
    expect((await output(A)).sort()).toEqual(["err", "out"]);
    expect(isAlive(mainPid)).toBe(false);
  });

  it("runs a command in a service's execution environment, and kills it on abort", async () => {
    const { supervisor, output } = await startReal();
    const shell = (script: string, ms = 20_000, to: { stdout?: string; stderr?: string } = {}) => {
      const [command] = parseExecLine(`/bin/sh -c "${script}"`).commands;
      return supervisor.exec(A, command!, { signal: AbortSignal.timeout(ms), ...to });
    };
    const test = "test $$GREETING = hello && kill -0 $$MAINPID && echo unheard";
    await supervisor.load(A, `[Service]\nEnvironment=GREETING=hello\n${SLEEP}\n`);
    expect(await shell(test)).toBeUndefined();
    await supervisor.start(A);
    expect(await shell(test)).toEqual({ type: "exited", code: 0 });
    expect(await shell("exit 3")).toEqual({ type: "exited", code: 3 });
    expect(await shell("exec sleep 60", 100)).toMatchObject({ signal: "SIGKILL" });
    const stdout = join(await temporaryDirectory(), "stdout");
    await shell("echo $$GREETING; echo unheard >&2", 20_000, { stdout });
    expect(readFileSync(stdout, "utf8")).toBe("hello\n");
    expect(await supervisor.status(A)).toMatchObject({ active: "active", sub: "running" });
    expect(await output(A)).toEqual([]);
  });

  it.skipIf(!canChangeUser)(
    "directories are created, chowned and named in the environment; the one in /run is removed",
    async () => {
      const { supervisor, output, notes } = await startReal();
      const name = `flotilla-test-${process.pid}`;
      await supervisor.load(
        A,
        `[Service]\nUser=nobody\nRuntimeDirectory=${name}\nRuntimeDirectoryMode=0750\nRuntimeDirectoryPreserve=restart\nPAMName=login\nExecStart=/bin/sh -c 'stat -c "%%U %%a" $RUNTIME_DIRECTORY; exec sleep 60'\n`,
      );
      await supervisor.start(A);
      await expect.poll(() => output(A)).toEqual(["nobody 750"]);
      expect((await notes(A)).join("\n")).toContain("Not enforced by this supervisor: PAMName");
      await supervisor.stop(A);
      expect(existsSync(`/run/${name}`)).toBe(false);
    },
  );

  it.skipIf(!KNOWS_MORE_USERS)(
    "directories and secrets of a user whom /etc/passwd lacks",
    async () => {
      const { supervisor, output } = await startReal();
      const name = `flotilla-${process.pid}`;
      const record = `/run/userdb/${name}.user`;
      mkdirSync("/run/userdb", { recursive: true });
      writeFileSync(record, JSON.stringify({ userName: name, uid: 4711, gid: 4712 }));
      onTestFinished(() => unlinkSync(record));
      const files = `RuntimeDirectory=${name}\nSetCredential=secret:x`;
      const script = "stat -c '%%u %%g' $RUNTIME_DIRECTORY; cat $CREDENTIALS_DIRECTORY/secret";
      await supervisor.load(
        A,
        `[Service]\nType=oneshot\nUser=${name}\n${files}\nExecStart=/bin/sh -c "${script}"\n`,
      );
      expect(await supervisor.start(A)).toBe("done");
      expect(await output(A)).toEqual(["4711 4712", "x"]);
    },
  );

  it("creates no runtime directory for an unknown user", async () => {
    const { supervisor } = await startReal();
    const name = `flotilla-unknown-${process.pid}`;
    const files = `RuntimeDirectory=${name}\nRuntimeDirectoryPreserve=yes`;
    await supervisor.load(A, `[Service]\nType=exec\nUser=${name}\n${files}\n${SLEEP}\n`);
    expect(await supervisor.start(A)).toBe("failed");
    expect(await supervisor.status(A)).toMatchObject({ exitCode: 217 });
    expect(existsSync(`/run/${name}`)).toBe(false);
  });

  it("output goes to files, which are opened for each command", async () => {
    const { supervisor, output } = await startReal();
    const directory = await temporaryDirectory();
    const script = "ExecStart=/bin/sh -c 'echo out; echo err >&2'\n";
    for (const [name, settings] of [
      ["a.service", `StandardOutput=append:${directory}/a\nStandardError=null`],
      ["b.service", `StandardOutput=truncate:${directory}/b`],
    ] as const) {
      await supervisor.load(name, `[Service]\nType=oneshot\n${settings}\n${script}${script}`);
      expect(await supervisor.start(name)).toBe("done");
    }
    expect(readFileSync(join(directory, "a"), "utf8")).toBe("out\nout\n");
    expect(readFileSync(join(directory, "b"), "utf8")).toBe("out\nerr\n");
    expect(await output("a.service")).toEqual([]);
  });

  it.skipIf(!hasKernelLog())("kmsg: high-priority lines also go to the kernel log", async () => {
    const { supervisor, output } = await startReal();
    // Not the pid: the kernel's log outlasts containers, whose processes have the same numbers again.
    const mark = `flotilla-${randomUUID()}`;
    const script = `ExecStart=/bin/sh -c 'echo "<5>${mark} out"; echo "<6>${mark} less"; echo "<4>${mark} err" >&2'\n`;
    const settings = "StandardOutput=kmsg\nStandardError=journal\nSyslogIdentifier=who";
    await supervisor.load(A, `[Service]\nType=oneshot\n${settings}\n${script}`);
    expect(await supervisor.start(A)).toBe("done");
    expect(await output(A)).toHaveLength(3);
    const lines = kernelLog().filter((line) => line.includes(mark));
    expect(lines).toEqual([expect.stringMatching(/^29,.*;who\[\d+\]: flotilla-\S+ out\n/)]);
  });

  it("exec: set-up failures are systemd's exit codes", async () => {
    const { supervisor, notes } = await startReal();
    await supervisor.load(A, "[Service]\nType=exec\nExecStart=/does/not/exist\n");
    expect(await supervisor.start(A)).toBe("failed");
    expect(await supervisor.status(A)).toMatchObject({ result: "exit-code", exitCode: 203 });
    expect((await notes(A)).join("\n")).toContain("Failed at step EXEC");
    await supervisor.load(
      "b.service",
      `[Service]\nType=exec\nWorkingDirectory=/absent\n${SLEEP}\n`,
    );
    expect(await supervisor.start("b.service")).toBe("failed");
    expect(await supervisor.status("b.service")).toMatchObject({ exitCode: 200 });
    await supervisor.load("c.service", `[Service]\nType=exec\n${SLEEP}\n`);
    expect(await supervisor.start("c.service")).toBe("done");
  });

  it("notify: READY=1, STATUS= and WATCHDOG=1 from the main process", async () => {
    const clock = new FakeClock(0);
    const { supervisor, states, reached } = await startReal(undefined, {}, clock);
    const go = join(await temporaryDirectory(), "go");
    const script = `${NOTIFY} n("STATUS=warm","ERRNO=ENOENT","READY=1"); select undef, undef, undef, 0.02 until -e "${go}"; n("WATCHDOG=1","STATUS=fed"); sleep 60`;
    await supervisor.load(
      A,
      `[Service]\nType=notify\nWatchdogSec=10\nExecStart=/usr/bin/perl -e '${script}'\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    expect(await supervisor.status(A)).toMatchObject({ statusText: "warm", statusErrno: 2 });
    clock.pass(6_000);
    writeFileSync(go, "");
    await expect.poll(async () => (await supervisor.status(A))?.statusText).toBe("fed");
    clock.pass(6_000);
    expect((await supervisor.status(A))?.sub).toBe("running");
    clock.pass(4_000);
    const end = await reached(A, ({ sub }) => sub === "failed");
    expect(end.result).toBe("watchdog");
    expect(states(A)).toEqual(["start", "running", "stop-watchdog", "failed"]);
  });

  it.skipIf(!existsSync("/usr/bin/systemd-notify"))("notify: systemd-notify --ready", async () => {
    const { supervisor } = await startReal();
    await supervisor.load(
      A,
      "[Service]\nType=notify\nNotifyAccess=all\nExecStart=/bin/sh -c 'systemd-notify --ready --status=up; exec sleep 60'\n",
    );
    expect(await supervisor.start(A)).toBe("done");
    expect((await supervisor.status(A))?.statusText).toBe("up");
  });

  it("notify: STOPPING=1, then the end", async () => {
    const { supervisor, states, reached } = await startReal();
    await supervisor.load(
      A,
      `[Service]\nType=notify\nExecStart=/usr/bin/perl -e '${NOTIFY} n("READY=1"); n("STOPPING=1"); select(undef,undef,undef,0.1)'\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    await reached(A, ({ sub }) => sub === "dead");
    expect(states(A)).toEqual(["start", "running", "stop-sigterm", "dead"]);
  });

  it("notify: MAINPID= hands over to a child", async () => {
    const { supervisor, reached } = await startReal();
    await supervisor.load(
      A,
      `[Service]\nType=notify\nExecStart=/usr/bin/perl -e '${NOTIFY} my $c = fork; if (!$c) { exec "sleep", "60" } n("MAINPID=$c","READY=1"); sleep 60'\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    const { mainPid } = (await supervisor.status(A))!;
    process.kill(mainPid, "SIGKILL");
    await reached(A, ({ active }) => active === "inactive" || active === "failed");
  });

  it("a unit that forks and detaches is stopped whole", async () => {
    const { supervisor, output, logged, runtime } = await startReal();
    if (runtime.cgroups === "none") return;
    await supervisor.load(
      A,
      '[Service]\nExecStart=/usr/bin/perl -l -e \'use POSIX; $|=1; if (!fork) { setsid; if (!fork) { print "pid $$$$"; print "ready"; sleep 60 } exit } sleep 60\'\n',
    );
    await supervisor.start(A);
    await logged(A, "ready");
    const pid = Number((await output(A)).find((line) => line.startsWith("pid "))?.slice(4));
    expect(isAlive(pid)).toBe(true);
    await supervisor.stop(A);
    expect(isAlive(pid)).toBe(false);
  });

  it("forking: the parent ends, the daemon is found", async () => {
    const { supervisor, reached } = await startReal();
    await supervisor.load(A, "[Service]\nType=forking\nExecStart=/bin/sh -c 'setsid sleep 60 &'\n");
    expect(await supervisor.start(A)).toBe("done");
    const { mainPid } = (await supervisor.status(A))!;
    expect(mainPid).toBeGreaterThan(1);
    process.kill(mainPid, "SIGTERM");
    await reached(A, ({ sub }) => sub === "dead");
  });

  it("SIGTERM ignored: SIGKILL after TimeoutStopSec=", async () => {
    const clock = new FakeClock(0);
    const { supervisor, states, logged, reached } = await startReal(undefined, {}, clock);
    await supervisor.load(
      A,
      "[Service]\nTimeoutStopSec=10\nExecStart=/bin/sh -c 'trap \"\" TERM; echo ready; while :; do sleep 0.1; done'\n",
    );
    await supervisor.start(A);
    await logged(A, "ready");
    const stopped = supervisor.stop(A);
    await reached(A, ({ sub }) => sub === "stop-sigterm");
    clock.pass(10_000);
    await stopped;
    // The shell's `sleep` may outlive it by a moment, which shows as final-sigterm and -sigkill.
    expect(states(A).filter((sub) => !sub.startsWith("final-"))).toEqual([
      "running",
      "stop-sigterm",
      "stop-sigkill",
      "failed",
    ]);
    expect(await supervisor.status(A)).toMatchObject({ result: "timeout", exitSignal: "SIGKILL" });
  });

  it.skipIf(!canMount)("User=, Nice=, UMask= and limits reach the process", async () => {
    const { supervisor, output } = await startReal();
    await supervisor.load(
      A,
      "[Service]\nType=oneshot\nUser=nobody\nNice=7\nUMask=0027\nLimitNOFILE=99\nWorkingDirectory=/tmp\nExecStart=/bin/sh -c 'id -un; nice; umask; ulimit -n; pwd; echo $HOME'\n",
    );
    expect(await supervisor.start(A)).toBe("done");
    expect(await output(A)).toEqual(["nobody", "7", "0027", "99", "/tmp", "/nonexistent"]);
  });

  it("a stop right after the start reaches a process that is not executed yet", async () => {
    const { supervisor, states } = await startReal();
    await supervisor.load(A, `[Service]\n${SLEEP}\n`);
    for (let round = 0; round < 5; round += 1) {
      await supervisor.start(A);
      await supervisor.stop(A);
    }
    expect(new Set(states(A))).toEqual(new Set(["running", "stop-sigterm", "dead"]));
  });

  it("restarts a service that crashes", async () => {
    const { supervisor, states, reached } = await startReal();
    await supervisor.load(A, `[Service]\n${SLEEP}\nRestart=on-failure\nRestartSec=20ms\n`);
    await supervisor.start(A);
    const { mainPid } = (await supervisor.status(A))!;
    process.kill(mainPid, "SIGKILL");
    await reached(A, ({ restarts, sub }) => restarts === 1 && sub === "running");
    expect(states(A)).toEqual(["running", "failed", "auto-restart", "dead", "running"]);
  });

  it("takes a flood of output without losing a line, whole lines to the last", async () => {
    const { supervisor, output } = await startReal();
    await supervisor.load(
      A,
      '[Service]\nType=oneshot\nExecStart=/usr/bin/perl -e \'print "$_ ", "x" x 90, "\\n" for 1..20000; print "no newline"\'\n',
    );
    expect(await supervisor.start(A)).toBe("done");
    const lines = await output(A);
    expect(lines).toHaveLength(20_001);
    expect(lines.map((line) => line.split(" ")[0]).slice(0, -1)).toEqual(
      Array.from({ length: 20_000 }, (_, i) => String(i + 1)),
    );
    expect(lines.at(-1)).toBe("no newline");
  });
});
