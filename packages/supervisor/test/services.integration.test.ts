import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseExecLine } from "@flotilla/units";
import { describe, expect, it } from "vitest";
import { collect, startHarness, temporaryDirectory } from "./support/harness.js";

const A = "a.service";

describe("simple", () => {
  it("runs until it is stopped, and its output is logged", async () => {
    const { supervisor, states, output, reached } = await startHarness();
    await supervisor.load(
      A,
      "[Service]\nExecStart=/bin/sh -c 'echo out; echo err >&2; exec sleep 60'\n",
    );
    expect(await supervisor.start(A)).toBe("done");
    const status = await supervisor.status(A);
    expect(status).toMatchObject({ active: "active", sub: "running", load: "loaded", restarts: 0 });
    expect(status?.mainPid).toBeGreaterThan(1);
    await expect.poll(() => output(A), { timeout: 20_000 }).toHaveLength(2);
    expect(await supervisor.stop(A)).toBe("done");
    await reached(A, ({ sub }) => sub === "dead");
    expect(states(A)).toEqual(["running", "stop-sigterm", "dead"]);
    expect((await output(A)).sort()).toEqual(["err", "out"]);
    expect(await supervisor.status(A)).toMatchObject({ result: "success", exitSignal: "SIGTERM" });
  });

  it("exec does not touch the service's terminal or login record", async () => {
    const { supervisor, runtime } = await startHarness();
    const terminal = "TTYPath=/dev/tty9\nTTYReset=yes\nTTYVHangup=yes\nUtmpIdentifier=tty9\n";
    await supervisor.load(A, `[Service]\n${terminal}ExecStart=/bin/sleep 60\n`);
    await supervisor.start(A);
    const [command] = parseExecLine("/bin/true").commands;
    await supervisor.exec(A, command!, { signal: AbortSignal.timeout(20_000) });
    const { specs } = runtime.sandbox(A);
    const prepared = specs.map((spec) => [spec.terminal?.path, spec.login?.id]);
    expect(prepared).toEqual([
      ["/dev/tty9", "tty9"],
      [undefined, undefined],
    ]);
  });

  it("reports limits that the machine cannot enforce", async () => {
    const { supervisor, runtime, notes } = await startHarness();
    runtime.ignoredLimits = ["memoryMaxBytes"];
    await supervisor.load(A, "[Service]\nMemoryMax=1M\nExecStart=/bin/sleep 60\n");
    expect(await supervisor.start(A)).toBe("done");
    expect(await notes(A)).toContain(
      "Running without limits that this machine cannot enforce: memoryMaxBytes.",
    );
  });

  it("reports settings that are not enforced in a container", async () => {
    const { supervisor, notes } = await startHarness();
    const text = "PrivateUsers=yes\nIgnoreSIGPIPE=yes\nNice=1\nExecStart=/bin/true\n";
    await supervisor.load(A, `[Service]\nRootDirectory=/\n${text}`);
    await supervisor.start(A);
    const reported = "Not enforced by this supervisor: PrivateUsers, IgnoreSIGPIPE.";
    expect(await notes(A)).toContain(reported);
  });

  it("fails with the exit code of its process", async () => {
    const { supervisor, states, reached } = await startHarness();
    await supervisor.load(A, "[Service]\nExecStart=/bin/sh -c 'exit 3'\n");
    expect(await supervisor.start(A)).toBe("done");
    const status = await reached(A, ({ sub }) => sub === "failed");
    expect(status).toMatchObject({ result: "exit-code", exitCode: 3, active: "failed" });
    expect(states(A)).toEqual(["running", "failed"]);
  });

  it("is started although its program cannot be executed; exec is not", async () => {
    const { supervisor, reached } = await startHarness();
    await supervisor.load(A, "[Service]\nExecStart=/does/not/exist\n");
    expect(await supervisor.start(A)).toBe("done");
    expect(await reached(A, ({ sub }) => sub === "failed")).toMatchObject({ exitCode: 203 });
    await supervisor.load("e.service", "[Service]\nType=exec\nExecStart=/does/not/exist\n");
    expect(await supervisor.start("e.service")).toBe("failed");
  });

  it("has the reason for a failed set-up while it waits to restart", async () => {
    const { supervisor, reached } = await startHarness();
    await supervisor.load(
      A,
      "[Service]\nExecStart=/unmounted/app\nRestart=always\nRestartSec=1h\n",
    );
    await supervisor.start(A);
    const status = await reached(A, ({ sub }) => sub === "auto-restart");
    expect(status).toMatchObject({ exitCode: 226, setUpFailure: "cannot mount /unmounted" });
  });
});

describe("oneshot", () => {
  it("runs its commands in turn and is started when the last has ended", async () => {
    const { supervisor, states, output } = await startHarness();
    await supervisor.load(
      A,
      "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/echo one\nExecStart=/bin/echo two\nExecStop=/bin/echo bye\n",
    );
    expect(await supervisor.start(A)).toBe("done");
    expect(states(A)).toEqual(["start", "exited"]);
    expect(await supervisor.stop(A)).toBe("done");
    expect(states(A)).toEqual(["start", "exited", "stop", "dead"]);
    expect(await output(A)).toEqual(["one", "two", "bye"]);
  });

  it("stops at the first command that fails, unless that is prefixed with -", async () => {
    const { supervisor, output } = await startHarness();
    await supervisor.load(
      A,
      "[Service]\nType=oneshot\nExecStart=-/bin/false\nExecStart=/bin/echo on\nExecStart=/bin/false\nExecStart=/bin/echo never\n",
    );
    expect(await supervisor.start(A)).toBe("failed");
    expect(await output(A)).toEqual(["on"]);
  });
});

it("lines have the level that they or the unit say, up to LogLevelMax=", async () => {
  const { supervisor } = await startHarness();
  await supervisor.load(
    A,
    '[Service]\nType=oneshot\nSyslogLevel=notice\nLogLevelMax=info\nExecStart=/bin/sh -c \'echo plain; echo "<3>bad"; echo "<7>chatty"\'\n',
  );
  await supervisor.start(A);
  const entries = await collect(supervisor.journal(A));
  const lines = entries.filter(({ source }) => source === "stdout");
  expect(lines.map(({ priority, message }) => [priority, message])).toEqual([
    [5, "plain"],
    [3, "bad"],
  ]);
});

it("lines have the fields of LogExtraFields=, and no more come than LogRateLimitBurst= allows", async () => {
  const { supervisor, output } = await startHarness();
  const settings = 'LogExtraFields=APP=%p "NOTE=a b=c"\nLogRateLimitBurst=2\n';
  const exec = "ExecStart=/bin/sh -c 'echo 1; echo 2; echo 3'\n";
  await supervisor.load(A, `[Service]\nType=oneshot\n${settings}${exec}`);
  await supervisor.start(A);
  expect(await output(A)).toEqual(["1", "2"]);
  const entries = await collect(supervisor.journal(A));
  const fields = { APP: A.replace(/\.service$/, ""), NOTE: "a b=c" };
  expect(entries.map((entry) => entry.fields)).toEqual(entries.map(() => fields));
});

it("levels may be numbers, too", async () => {
  const { supervisor, output } = await startHarness();
  await supervisor.load(
    A,
    "[Service]\nType=oneshot\nSyslogLevel=4\nLogLevelMax=4\nExecStart=/bin/sh -c 'echo plain; echo \"<5>more\"'\n",
  );
  await supervisor.start(A);
  expect(await output(A)).toEqual(["plain"]);
  const [line] = (await collect(supervisor.journal(A))).filter(({ source }) => source === "stdout");
  expect(line?.priority).toBe(4);
});

describe("environment", () => {
  it("PassEnvironment= passes only the named variables of the supervisor's environment", async () => {
    const environment = { LANG: "C.UTF-8", SECRET: "x" };
    const { supervisor, output } = await startHarness({ environment });
    await supervisor.load(
      A,
      `[Service]\nType=oneshot\nPassEnvironment=LANG ABSENT\nExecStart=/bin/sh -c 'echo "$$LANG:$$SECRET:$\${ABSENT-none}"'\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    expect(await output(A)).toEqual(["C.UTF-8::none"]);
  });

  it("is systemd's, then Environment=, then the files", async () => {
    const directory = await temporaryDirectory();
    await writeFile(join(directory, "env"), "B=file\nC='from file'\n");
    const { supervisor, output } = await startHarness();
    await supervisor.load(
      A,
      `[Service]\nType=oneshot\nEnvironment="A=1 2" B=unit\nEnvironmentFile=${directory}/env\nEnvironmentFile=-/absent\nExecStart=/bin/sh -c 'echo "$$#:$$1:$$2:$$3:$$INVOCATION_ID:$$PATH"' x $A \${C} $B\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    const [line] = await output(A);
    expect(line).toMatch(/^4:1:2:from file:[0-9a-f]{32}:\/usr\/local\/sbin:/);
  });

  it("lacks a file that must be there: resources", async () => {
    const { supervisor, notes } = await startHarness();
    await supervisor.load(A, "[Service]\nEnvironmentFile=/absent\nExecStart=/bin/true\n");
    expect(await supervisor.start(A)).toBe("failed");
    expect(await supervisor.status(A)).toMatchObject({ result: "resources" });
    expect((await notes(A)).join("\n")).toContain("/absent");
  });

  it("passes the service's result and exit status to ExecStopPost=", async () => {
    const { supervisor, output, reached } = await startHarness();
    await supervisor.load(
      A,
      "[Service]\nExecStart=/bin/sh -c 'exit 7'\nExecStopPost=/bin/sh -c 'echo $SERVICE_RESULT $EXIT_CODE $EXIT_STATUS'\n",
    );
    await supervisor.start(A);
    await reached(A, ({ sub }) => sub === "failed");
    expect(await output(A)).toEqual(["exit-code exited 7"]);
  });
});
