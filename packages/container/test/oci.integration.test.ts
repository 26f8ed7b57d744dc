import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { mkdir, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { isAlive } from "@flotilla/test-support";
import { describe, expect, onTestFinished, test } from "vitest";
import { createRuntime, type LocalRuntime } from "../src/index.js";
import { busyboxRoot, CONTAINER_CASES, runs32Bit, write32BitProgram } from "./containers.js";
import { observe, PATH, temporaryDirectory, testRuntime, until } from "./support.js";

describe.each(CONTAINER_CASES)("a container, $oci, cgroups $cgroups", ({ oci, cgroups }) => {
  async function observeContainer(spec: object = {}) {
    const runtime = await testRuntime({ oci, cgroups });
    const rootDirectory = await busyboxRoot();
    return { rootDirectory, runtime, ...(await observe(runtime, { rootDirectory, ...spec })) };
  }

  test("its own root, processes, host name; output and exit code", async () => {
    const { output, shell, empties } = await observeContainer();
    const exit = await shell("echo $$; ls -d /data; hostname; echo oops >&2; exit 7");
    expect(exit).toEqual({ type: "exited", code: 7 });
    expect(output).toEqual({ stdout: "1\n/data\ntest\n", stderr: "oops\n" });
    await until(() => empties.length === 1);
  });

  test.runIf(cgroups === "auto")("no more devices than its sandbox has", async () => {
    // The default devices, except that /dev/zero is not readable.
    const common = [3, 5, 7, 8, 9].map((minor) => ({ major: 1, minor, rights: "rwm" }));
    const terminals = [0, 2].map((minor) => ({ major: 5, minor, rights: "rwm" }));
    const devices = [...common, ...terminals].map((device) => ({
      type: "char",
      ...device,
      ...(device.major === 1 && device.minor === 5 && { rights: "wm" }),
    }));
    const { output, shell } = await observeContainer({ devices });
    await shell(
      "for d in zero full; do (: </dev/$d) && echo r $d; (: >/dev/$d) && echo w $d; done",
    );
    expect(output.stdout).toBe("w zero\nr full\nw full\n");
  });

  test("environment, working directory, umask and the container's own users", async () => {
    const { output, shell } = await observeContainer();
    await shell("pwd; umask; id; echo $GREETING", {
      environment: { PATH, GREETING: "hello" },
      workingDirectory: "/data",
      umask: 0o027,
      user: "web",
    });
    expect(output.stdout).toBe(
      "/data\n0027\nuid=1234(web) gid=1235(web) groups=1235(web),1240(extra)\nhello\n",
    );
  });

  test("its users run programs also where the daemon makes files for itself alone", async () => {
    const { shell } = await observeContainer();
    const before = process.umask(0o077);
    onTestFinished(() => void process.umask(before));
    expect(await shell("exit 3", { user: "web" })).toEqual({ type: "exited", code: 3 });
  });

  test.each(["SIGKILL", "SIGTERM", "SIGHUP"])(
    "%s kills a PID 1 without a handler, and is reported as that signal",
    async (signal) => {
      const { sandbox } = await observeContainer();
      const sleep = await sandbox.exec({
        path: "sleep",
        argv: ["sleep", "1000"],
        environment: { PATH },
      });
      expect(await sleep.executed).toBeUndefined();
      // For a moment, a process of the container runtime is there too.
      await until(async () => String(await sandbox.pids()) === String(sleep.pid));
      // Until its exec, the process is runc's, which catches the signal.
      await until(() => readFileSync(`/proc/${sleep.pid}/cmdline`, "utf8").startsWith("sleep\0"));
      if (signal === "SIGHUP") await sandbox.signalAll(signal);
      else await sandbox.signal(sleep.pid, signal);
      expect(await sleep.exited).toEqual({ type: "signaled", signal, coreDumped: false });
    },
  );

  test("a signal that is ignored, or ends no process, is left at that", async () => {
    const { sandbox, output } = await observeContainer();
    const script = "trap '' TERM; echo ready; while :; do sleep 0.05; done";
    const argv = ["sh", "-c", script];
    const running = await sandbox.exec({ path: "sh", argv, environment: { PATH } });
    await until(() => output.stdout === "ready\n");
    for (const signal of ["SIGTERM", "SIGCHLD", "SIGWINCH", "SIGCONT"]) {
      await sandbox.signal(running.pid, signal);
    }
    expect(isAlive(running.pid)).toBe(true);
    await sandbox.signal(running.pid, "SIGUSR1");
    expect(await running.exited).toMatchObject({ signal: "SIGUSR1" });
  });

  test("a program is run by the name that it is given", async () => {
    const { run, output } = await observeContainer();
    // Busybox does what its name says.
    for (const path of ["/bin/busybox", "busybox"]) {
      const exit = await run({ path, argv: ["cat", "/proc/self/cmdline"] });
      expect(exit).toEqual({ type: "exited", code: 0 });
    }
    expect(output.stdout).toBe("cat\0/proc/self/cmdline\0".repeat(2));
  });

  test("a handler gets TERM", async () => {
    const { sandbox, output } = await observeContainer();
    const script = "trap 'exit 143' TERM; echo ready; while :; do sleep 0.05; done";
    const argv = ["sh", "-c", script];
    const running = await sandbox.exec({ path: "sh", argv, environment: { PATH } });
    await until(() => output.stdout === "ready\n");
    await sandbox.signalAll("SIGTERM");
    expect(await running.exited).toEqual({ type: "exited", code: 143 });
  });

  test("few capabilities, no new privileges, seccomp, hidden paths", async () => {
    const { output, shell } = await observeContainer();
    await shell(
      "while read k v; do case $k in CapEff:|NoNewPrivs:|Seccomp:)" +
        " echo $k $v;; esac; done </proc/self/status; cat /proc/kcore | cat; ls /sys/fs/cgroup;" +
        " echo x > /proc/sys/kernel/domainname; mount -t tmpfs none /data || echo refused",
    );
    expect(output.stdout).toBe("CapEff: 0000000020000420\nNoNewPrivs: 1\nSeccomp: 2\nrefused\n");
  });

  test("an elevated command changes owners; a fully privileged one also mounts", async () => {
    const { output, shell } = await observeContainer();
    const script =
      "busybox chown 5 /data && echo chown; mount -t tmpfs none /data && echo mount; echo done";
    await shell(script);
    await shell(script, { elevated: "capabilities" });
    await shell(script, { elevated: "full" });
    expect(output.stdout).toBe("done\nchown\ndone\nchown\nmount\ndone\n");
  });

  test("with the host's PIDs, a daemon outlives its parent and can be signalled", async () => {
    const { sandbox, output, shell } = await observeContainer();
    await shell("sleep 1000 & echo $!", { sharesPids: true });
    const pid = Number(output.stdout);
    await shell("true");
    const daemon = await sandbox.watch(pid);
    await shell(`kill -USR1 ${pid}`, { sharesPids: true });
    expect(await daemon.exited).toMatchObject({ signal: "SIGUSR1" });
  });

  test.runIf(runs32Bit)("32-bit programs run", async () => {
    const { run, rootDirectory } = await observeContainer();
    await write32BitProgram(join(rootDirectory, "bin/old"));
    expect(await run({ path: "/bin/old" })).toEqual({ type: "exited", code: 32 });
  });

  test("memory is limited, where there is a cgroup for it", async ({ skip }) => {
    const { sandbox, run } = await observeContainer({ memoryMaxBytes: 32 << 20 });
    if (sandbox.ignoredLimits.length > 0) return skip("no memory cgroup");
    const argv = ["dd", "if=/dev/zero", "of=/dev/null", "bs=200M", "count=1"];
    expect(await run({ path: "dd", argv })).toMatchObject({ signal: "SIGKILL" });
    expect(await sandbox.oomKilled()).toBe(true);
  });

  test("failures: no such command, no such directory, no such user", async () => {
    const { sandbox, rootDirectory } = await observeContainer();
    const base = { path: "true", argv: ["true"], environment: { PATH } };
    const cases = [
      { ...base, path: "no-such-command", step: "EXEC", exitCode: 203 },
      { ...base, path: "/no/such/command", step: "EXEC", exitCode: 203 },
      { ...base, workingDirectory: "/no/such", step: "CHDIR", exitCode: 200 },
      { ...base, user: "nobody", step: "USER", exitCode: 217 },
      { ...base, group: "nobody", step: "GROUP", exitCode: 216 },
    ];
    for (const { step, exitCode, ...spec } of cases) {
      const running = await sandbox.exec(spec);
      expect(await running.executed).toMatchObject({ step, exitCode });
      expect(await running.exited).toEqual({ type: "exited", code: exitCode });
    }
    expect(await readdir(rootDirectory)).not.toContain("no");
  });

  test("deleting kills it and leaves neither state nor bundle", async () => {
    const directory = await temporaryDirectory();
    const runtime = await testRuntime({ directory, oci, cgroups });
    const rootDirectory = await busyboxRoot();
    const { sandbox, output, shell } = await observe(runtime, { rootDirectory });
    const ended = shell("trap '' TERM; sleep 1000 & echo ready; wait");
    await until(() => output.stdout === "ready\n");
    const pids = await sandbox.pids();
    expect(pids.length).toBeGreaterThanOrEqual(2);
    await sandbox.delete();
    expect(await ended).toMatchObject({ type: "signaled", signal: "SIGKILL" });
    expect(pids.filter(isAlive)).toEqual([]);
    expect(await readdir(join(directory, "oci"))).toEqual(["state"]);
    const states = await readdir(join(directory, "oci/state"));
    expect(states.filter((name) => !name.startsWith("."))).toEqual([]);
  });

  test("input, output files, sockets, niceness and the like reach it", async () => {
    const { output, shell, runtime, rootDirectory } = await observeContainer();
    const script =
      "cat; echo oops >&2; cd /proc/self; cat oom_score_adj coredump_filter;" +
      " while read k v; do case $k in Cpus_allowed_list:) echo $v;; esac; done <status;" +
      " read -r line <stat; set -- $line; shift 18; echo $1; shift 22; echo $1";
    const path = join(rootDirectory, "data/errors");
    const [, processor] = /^Cpus_allowed_list:\s*(\d+)/m.exec(
      await readFile("/proc/self/status", "utf8"),
    )!;
    await shell(script, {
      stdin: { data: Buffer.from("hello\n") },
      stderr: { path, open: "append" },
      oomScoreAdjust: 321,
      coredumpFilter: 0x11,
      nice: 3,
      scheduling: { policy: "batch", resetOnFork: true, processors: [Number(processor)] },
    });
    // The last two: niceness, and the number of the policy.
    expect(output.stdout).toBe(`hello\n321\n00000011\n${processor}\n3\n3\n`);
    expect(await readFile(path, "utf8")).toBe("oops\n");
    if (runtime.cgroups === "none") return;
    const address = { family: "unix", path: join(rootDirectory, "data/socket") } as const;
    const listener = await runtime.listen({ id: "a", type: "stream", address });
    await shell("echo $$ $LISTEN_PID $LISTEN_FDS; ls -l /proc/self/fd/3", {
      listeners: [listener.id],
    });
    await listener.close();
    expect(output.stdout).toMatch(/\n1 1 1\n.* -> socket:.*\n$/);
  });

  test("one that could not be deleted goes before another of its name comes", async () => {
    const directory = await temporaryDirectory();
    const runtime = await testRuntime({ directory, oci, cgroups });
    const rootDirectory = await busyboxRoot();
    const { sandbox, shell } = await observe(runtime, { rootDirectory });
    await shell("true");
    const [key = ""] = (await readdir(join(directory, "oci"))).filter((name) => name !== "state");
    const held = join(directory, "oci", key, "held");
    await mkdir(held);
    execFileSync("mount", ["-t", "tmpfs", "none", held]);
    try {
      await expect(sandbox.delete()).rejects.toThrow(/EBUSY/);
      await expect(observe(runtime, { rootDirectory })).rejects.toThrow(/EBUSY/);
    } finally {
      execFileSync("umount", [held]);
    }
    const next = await observe(runtime, { rootDirectory });
    expect(await next.shell("true")).toEqual({ type: "exited", code: 0 });
  });

  test("a message on the notify socket comes from inside", async () => {
    // busybox has no datagram client: the socket's presence and its user are what is checked.
    const { output, shell, sandbox } = await observeContainer({ notify: true });
    await shell(`ls -ln ${sandbox.notifySocket}; cd /dev/flotilla && ls`, { user: "web" });
    expect(output.stdout).toMatch(/^srw-rw-rw-.*\/dev\/flotilla\/notify\nnotify\n$/);
    expect(output.stderr).toBe("");
  });
});

test("a root directory that is missing, relative or a file is refused", async () => {
  const runtime: LocalRuntime = await testRuntime();
  if (runtime.oci === "none") return;
  for (const rootDirectory of ["/no/such/root", "relative", "/etc/hostname"]) {
    const creating = runtime.create({ id: "x.service", notify: false, rootDirectory });
    await expect(creating).rejects.toMatchObject({ code: "bad-root" });
  }
});

test("without a container runtime, containers are refused and processes run", async () => {
  const runtime = await testRuntime({ oci: "none" });
  const creating = runtime.create({ id: "x.service", notify: false, rootDirectory: "/" });
  await expect(creating).rejects.toMatchObject({ code: "no-oci-runtime" });
  const { shell } = await observe(runtime);
  expect(await shell("exit 0")).toEqual({ type: "exited", code: 0 });
  await expect(
    createRuntime({ directory: await temporaryDirectory(), oci: "/no/such/crun" }),
  ).rejects.toMatchObject({ code: "no-oci-runtime" });
});
