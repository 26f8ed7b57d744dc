import { isAlive } from "@flotilla/test-support";
import { describe, expect, test } from "vitest";
import { REQUESTS_MAX } from "../src/helper/client.js";
import { observe, PATH, temporaryDirectory, testRuntime, until } from "./support.js";

// Both ways of keeping processes together; on a machine without cgroups they are the same.
describe.each(["auto", "none"] as const)("a bare process, cgroups %s", (cgroups) => {
  test("its exit code, its output on both streams, then that the sandbox is empty", async () => {
    const { sandbox, output, empties, shell } = await observe(await testRuntime({ cgroups }));
    const exit = await shell("echo out; echo err >&2; exit 3");
    expect(exit).toEqual({ type: "exited", code: 3 });
    expect(output).toEqual({ stdout: "out\n", stderr: "err\n" });
    await until(() => empties.length === 1);
    expect(await sandbox.pids()).toEqual([]);
  });

  test("a signal ends it and is named", async () => {
    const { sandbox } = await observe(await testRuntime({ cgroups }));
    const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "60"], environment: {} });
    expect(await sleep.executed).toBeUndefined();
    expect(await sandbox.pids()).toEqual([sleep.pid]);
    await sandbox.signal(sleep.pid, "SIGTERM");
    expect(await sleep.exited).toEqual({ type: "signaled", signal: "SIGTERM", coreDumped: false });
    await expect(sandbox.signal(sleep.pid, "SIGTERM")).rejects.toMatchObject({
      code: "no-process",
    });
  });

  test("starts, and is ended by a signal, however much waits for the helper", async () => {
    const { sandbox } = await observe(await testRuntime({ cgroups }));
    const spec = { path: "sleep", argv: ["sleep", "60"], environment: {} };
    const first = await sandbox.exec(spec);
    const keepBusy = () =>
      Array.from({ length: REQUESTS_MAX }, () => sandbox.signal(first.pid, "SIGCONT"));
    const [second] = await Promise.all([sandbox.exec(spec), ...keepBusy()]);
    const signalled = [...keepBusy(), sandbox.signal(second.pid, "SIGTERM")];
    expect(await second.exited).toMatchObject({ type: "signaled", signal: "SIGTERM" });
    await Promise.all(signalled);
  });

  test("environment as given, directory, umask, nice, limits, session of its own", async () => {
    const { output, run, shell } = await observe(await testRuntime({ cgroups }));
    const environment = { PATH, GREETING: "a b\nc" };
    await run({ path: "env", environment });
    expect(output.stdout).toBe(`PATH=${PATH}\nGREETING=a b\nc\n`);
    output.stdout = "";
    const pidVariables = ["SELF", "SAME"];
    await shell('test "$SELF $SAME" = "$$ $$" && ulimit -Sn', { pidVariables });
    expect(output.stdout).toBe("1024\n");
    output.stdout = "";
    await shell("pwd; umask; nice; ulimit -n; ps -o sid= -p $$ | tr -d ' '; echo $$", {
      workingDirectory: "/usr/bin",
      umask: 0o027,
      nice: 5,
      limits: { NOFILE: { soft: 64, hard: 128 } },
    });
    const [sid, pid] = output.stdout.trim().split("\n").slice(-2);
    expect(sid).toBe(pid);
    expect(output.stdout).toBe(`/usr/bin\n0027\n5\n64\n${sid}\n${pid}\n`);
  });

  test("waits for SIGCONT before it executes, but not for ever", async () => {
    const { sandbox, output, run } = await observe(await testRuntime({ cgroups }));
    const spec = { path: "echo", argv: ["echo", "hi"], environment: { PATH } };
    const held = await sandbox.exec({ ...spec, waitsMs: 60_000 });
    await new Promise((resolve) => setTimeout(resolve, 100));
    expect(output.stdout).toBe("");
    await sandbox.signal(held.pid, "SIGCONT");
    expect(await held.exited).toEqual({ type: "exited", code: 0 });
    // At once, however far it is with its set-up.
    const early = await sandbox.exec({ ...spec, waitsMs: 60_000 });
    await sandbox.signal(early.pid, "SIGCONT");
    expect(await early.exited).toEqual({ type: "exited", code: 0 });
    await run({ ...spec, waitsMs: 100 });
    expect(output.stdout).toBe("hi\nhi\nhi\n");
    const stopped = await sandbox.exec({ ...spec, waitsMs: 60_000 });
    await sandbox.signal(stopped.pid, "SIGTERM");
    expect(await stopped.exited).toMatchObject({ type: "signaled", signal: "SIGTERM" });
  });

  test("hears SIGCONT while it waits for a terminal, too", async () => {
    const { sandbox, output } = await observe(await testRuntime({ cgroups }));
    const environment = { PATH };
    const script =
      '$| = 1; open my $m, "+<", "/dev/ptmx" or die $!; my $n = pack "i", 0; ioctl $m, 0x40045431, $n; ioctl $m, 0x80045430, $n; print "/dev/pts/", unpack("i", $n), "\\n"; sleep 60';
    await sandbox.exec({ path: "perl", argv: ["perl", "-e", script], environment });
    await until(() => output.stdout.endsWith("\n"));
    const stdin = { terminal: output.stdout.trim(), taken: "wait" } as const;
    const owner = await sandbox.exec({ path: "sleep", argv: ["sleep", "60"], environment, stdin });
    expect(await owner.executed).toBeUndefined();
    const next = { path: "true", argv: ["true"], environment, stdin, waitsMs: 60_000 };
    const waiting = await sandbox.exec(next);
    await new Promise((resolve) => setTimeout(resolve, 100));
    await sandbox.signal(waiting.pid, "SIGCONT");
    await sandbox.signal(owner.pid, "SIGKILL");
    expect(await waiting.exited).toEqual({ type: "exited", code: 0 });
  });

  test("exec failures have systemd's exit codes", async () => {
    const { sandbox } = await observe(await testRuntime({ cgroups }));
    const base = { path: "true", argv: ["true"], environment: { PATH } };
    const directory = await temporaryDirectory();
    const cases = [
      { ...base, path: "/no/such/file", step: "EXEC", exitCode: 203 },
      { ...base, path: "no-such-command", step: "EXEC", exitCode: 203 },
      { ...base, path: directory, step: "EXEC", exitCode: 203 },
      { ...base, workingDirectory: "/no/such", step: "CHDIR", exitCode: 200 },
      { ...base, user: "no-such-user", step: "USER", exitCode: 217 },
      { ...base, group: "no-such-group", step: "GROUP", exitCode: 216 },
    ];
    for (const { step, exitCode, ...spec } of cases) {
      const running = await sandbox.exec(spec);
      expect(await running.executed).toMatchObject({ step, exitCode });
      expect(await running.exited).toEqual({ type: "exited", code: exitCode });
    }
  });

  test("deleting the sandbox kills forked and detached processes", async () => {
    const { sandbox, output, empties, shell } = await observe(await testRuntime({ cgroups }));
    await shell(
      "setsid sh -c 'setsid sleep 1000 & echo $!; exec sleep 1000' </dev/null & echo $!; sleep 0.2",
    );
    await until(async () => output.stdout.split("\n").length === 3);
    const pids = output.stdout.trim().split("\n").map(Number);
    expect((await sandbox.pids()).toSorted()).toEqual(pids.toSorted());
    expect(empties).toEqual([]);
    await sandbox.delete();
    expect(pids.filter(isAlive)).toEqual([]);
  });

  test("a command that is too large fails alone", async () => {
    const { sandbox, shell } = await observe(await testRuntime({ cgroups }));
    const sleep = { path: "sleep", argv: ["sleep", "60"], environment: { PATH } };
    const { pid } = await sandbox.exec(sleep);
    const large = shell("true", { environment: { LARGE: "x".repeat(9 << 20) } });
    await expect(large).rejects.toMatchObject({ code: "invalid-argument" });
    expect(await sandbox.pids()).toEqual([pid]);
  });

  test("after SIGKILL to all, the sandbox runs processes again", async () => {
    const { sandbox, shell } = await observe(await testRuntime({ cgroups }));
    const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "60"], environment: {} });
    await sandbox.signalAll("SIGKILL");
    expect(await sleep.exited).toMatchObject({ signal: "SIGKILL" });
    expect(await shell("exit 5")).toEqual({ type: "exited", code: 5 });
  });
});
