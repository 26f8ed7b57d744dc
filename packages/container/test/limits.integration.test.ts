import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { canCreateCgroups, canMount } from "@flotilla/test-support/abilities";
import { describe, expect, test } from "vitest";
import { createRuntime, type DeviceAccess } from "../src/index.js";
import { exists, observe, PATH, temporaryDirectory, testRuntime, until } from "./support.js";

const probe = await (async () => {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-probe-"));
  const runtime = await createRuntime({ directory });
  const limits = { cpuQuotaPercent: 50, memoryMaxBytes: 64 << 20, tasksMax: 10 };
  const { ignoredLimits } = await runtime.create({ id: "probe", notify: false, ...limits });
  await runtime[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
  return { ignored: ignoredLimits, cgroups: runtime.cgroups };
})();
const enforced = probe.ignored.length === 0;
if (!enforced) console.warn(`limits skipped: this machine's cgroups lack ${probe.ignored}`);
const LOOPBACK = Object.values(networkInterfaces()).flatMap((one = []) =>
  one.map((a) => a.address),
);

describe.runIf(enforced)("limits", () => {
  test("memory: oomKilled distinguishes an OOM kill from another SIGKILL", async () => {
    const { sandbox, shell } = await observe(await testRuntime(), { memoryMaxBytes: 24 << 20 });
    expect(sandbox.ignoredLimits).toEqual([]);
    const sleep = await sandbox.exec({
      path: "sleep",
      argv: ["sleep", "60"],
      environment: { PATH },
    });
    await sandbox.signal(sleep.pid, "SIGKILL");
    await sleep.exited;
    expect(await sandbox.oomKilled()).toBe(false);
    const hog = await sandbox.exec({
      path: "perl",
      argv: ["perl", "-e", "my @a; push @a, 'x' x (1 << 20) for 1 .. 200; print scalar @a"],
      environment: { PATH },
    });
    expect(await hog.exited).toMatchObject({ type: "signaled", signal: "SIGKILL" });
    expect(await sandbox.oomKilled()).toBe(true);
    await shell("true");
    expect(await sandbox.oomKilled()).toBe(false);
  });

  test("tasks: fork fails with EAGAIN", async () => {
    const { output, run } = await observe(await testRuntime(), { tasksMax: 3 });
    const script =
      "my $n = 0; for (1 .. 5) { my $p = fork; if (!defined $p) { print $n, ' ', $!{EAGAIN} ? 1 : 0; last }" +
      " if (!$p) { sleep 30; exit } $n++ } kill 9, -getpgrp";
    await run({ path: "perl", argv: ["perl", "-MErrno", "-e", `$| = 1; ${script}`] });
    expect(output.stdout).toBe("2 1");
  });

  test("CPU: half a CPU takes twice as long", async () => {
    const { run, sandbox } = await observe(await testRuntime(), { cpuQuotaPercent: 50 });
    // User and system time: most of this loop is the latter.
    const script = "1 while (times)[0] + (times)[1] < 0.6";
    const started = performance.now();
    await run({ path: "perl", argv: ["perl", "-e", script] });
    // Never less than 1.1 s at 50 %, however fast the machine; more when it is busy.
    expect(performance.now() - started).toBeGreaterThan(1000);
    const stats = await sandbox.stats();
    expect(stats.cpuUsec).toBeGreaterThan(500_000);
  });

  test("CPU weight is taken", async () => {
    const { sandbox, shell } = await observe(await testRuntime(), { cpuWeight: 50 });
    expect(sandbox.ignoredLimits).toEqual([]);
    expect(await shell("true")).toEqual({ type: "exited", code: 0 });
  });
});

test.runIf(enforced)(
  "a slice's limit covers all its sandboxes, and its cgroups are removed with them",
  async () => {
    const directory = await temporaryDirectory();
    const runtime = await testRuntime({ directory, cgroupParent: `flotilla-test/${process.pid}` });
    const slices = [{ id: "few.slice", tasksMax: 4 }, { id: "few-er.slice" }];
    const [a, b] = [
      await observe(runtime, { id: "a.service", slices }),
      await observe(runtime, { id: "b.service", slices }),
    ];
    const sleep = { path: "sleep", argv: ["sleep", "60"], environment: { PATH } };
    // `exec` resolves at the fork. A process has joined all its cgroups only once it is executed.
    for (const { sandbox } of [a, a, b]) await (await sandbox.exec(sleep)).executed;
    const fork =
      "print defined(my $p = fork) ? 'forked' : $!{EAGAIN} ? 'full' : $!; kill 9, $p if $p";
    await b.run({ path: "perl", argv: ["perl", "-MErrno", "-e", fork] });
    expect(b.output.stdout).toBe("full");
    await a.sandbox.delete();
    await b.run({ path: "perl", argv: ["perl", "-MErrno", "-e", fork] });
    expect(b.output.stdout).toMatch(/^fullforked/);
    await b.sandbox.delete();
    const left = await Promise.all(
      (await readdir("/sys/fs/cgroup")).map((tree) =>
        exists(`/sys/fs/cgroup/${tree}/flotilla-test/${process.pid}/few.slice`),
      ),
    );
    expect(left).not.toContain(true);
  },
);

describe.runIf(canCreateCgroups && /v2|hybrid/.test(probe.cgroups))("with eBPF", () => {
  const zero = { type: "char", major: 1, minor: 5 } as const;

  test("devices that are not allowed cannot be opened, and rights are counted one by one", async () => {
    const devices = [{ ...zero, rights: "r" }];
    const { sandbox, output, shell } = await observe(await testRuntime(), { devices });
    expect(sandbox.ignoredLimits).toEqual([]);
    await shell(
      "for d in zero full; do (: </dev/$d) && echo r $d; (: >/dev/$d) && echo w $d; done",
    );
    expect(output.stdout).toBe("r zero\n");
  });

  // Replacing a program needs CAP_SYS_ADMIN, as mounting does.
  test.runIf(canMount)("a slice's latest device list applies", async () => {
    const runtime = await testRuntime();
    const within = (id: string, devices: readonly DeviceAccess[]) =>
      observe(runtime, { id, slices: [{ id: "devices.slice", devices }] });
    const first = await within("a.service", []);
    await first.sandbox.exec({ path: "sleep", argv: ["sleep", "60"], environment: { PATH } });
    const { shell } = await within("b.service", [{ ...zero, rights: "rwm" }]);
    expect(await shell("(: </dev/zero) && ! (: </dev/full)")).toEqual({ type: "exited", code: 0 });
  });

  test.each([
    [["127.0.0.0/8"], [], ["127.0.0.1", "127.0.0.2"]],
    [["127.0.0.2/31"], [], ["127.0.0.2"]],
    [["0.0.0.0/0", "::/0"], ["127.0.0.1"], ["127.0.0.2", "::1"]],
    [["::1"], [], ["::1"]],
    [["::/0"], ["::/64"], []],
    [["::ffff:10.0.0.0/104", "10.0.0.0/8"], [], []],
  ])("denied %j, allowed %j: nothing is sent to %j", async (denied, allowed, closed) => {
    const { output, sandbox, run } = await observe(await testRuntime(), {
      addresses: { denied, allowed },
    });
    expect(sandbox.ignoredLimits).toEqual([]);
    const script = `use Socket qw(:all); for (qw(127.0.0.1 127.0.0.2 ::1)) {
      my $six = /:/; socket my $s, $six ? AF_INET6 : AF_INET, SOCK_DGRAM, 0;
      my $to = $six ? pack_sockaddr_in6(9, inet_pton(AF_INET6, $_)) : pack_sockaddr_in(9, inet_aton($_));
      defined send $s, 'x', 0, $to or $!{EPERM} && print "$_\n" }`;
    await run({ path: "perl", argv: ["perl", "-MErrno", "-e", script] });
    const hasIt = (address: string) => address !== "::1" || LOOPBACK.includes(address);
    expect(output.stdout.split("\n").filter(Boolean)).toEqual(closed.filter(hasIt));
  });

  test.each([
    [[{}], [], "4tcp 4udp 6tcp 6udp"],
    [[{ family: "ipv6" }, { protocol: "udp" }], [], "4udp 6tcp 6udp"],
    [[{}], [{ ports: [20_010, 20_020] }], "4tcp 4udp 6tcp 6udp"],
    [[{ ports: [1, 65_535] }], [{ protocol: "tcp", ports: [20_000, 20_005] }], "4udp 6udp"],
  ] as const)(
    "denied %j, allowed %j: sockets of %s are not bound",
    async (denied, allowed, closed) => {
      const { output, sandbox, run } = await observe(await testRuntime(), {
        binds: { denied, allowed },
      });
      expect(sandbox.ignoredLimits).toEqual([]);
      const script = `use Socket qw(:all); use Errno; for (qw(4tcp 4udp 6tcp 6udp)) {
      my $six = /6/; my $tcp = /tcp/;
      socket my $s, $six ? AF_INET6 : AF_INET, $tcp ? SOCK_STREAM : SOCK_DGRAM, 0;
      my $at = $six ? pack_sockaddr_in6(20005, IN6ADDR_LOOPBACK) : pack_sockaddr_in(20005, INADDR_LOOPBACK);
      bind $s, $at or $!{EPERM} && push @closed, $_ } print "@closed"`;
      await run({ path: "perl", argv: ["perl", "-e", script] });
      expect(output.stdout).toBe(closed);
    },
  );

  test("packets from a denied address are dropped", async () => {
    const addresses = { denied: ["127.0.0.1"], allowed: [] };
    const { output, run } = await observe(await testRuntime(), { addresses });
    const script = `use Socket; $| = 1; socket my $s, AF_INET, SOCK_DGRAM, 0;
      bind $s, pack_sockaddr_in(0, INADDR_ANY); print +(unpack_sockaddr_in getsockname $s)[0], "\n";
      print inet_ntoa((unpack_sockaddr_in recv $s, my $text, 9, 0)[1])`;
    const ended = run({ path: "perl", argv: ["perl", "-e", script] });
    await until(() => output.stdout.includes("\n"));
    for (const address of ["127.0.0.1", "127.0.0.2"]) {
      const socket = createSocket("udp4").bind(0, address);
      await once(socket, "listening");
      await new Promise((sent) =>
        socket.send("x", Number.parseInt(output.stdout, 10), address, sent),
      );
      socket.close();
    }
    await ended;
    expect(output.stdout.split("\n")[1]).toBe("127.0.0.2");
  });
});

test("stats report the memory and tasks of running processes", async () => {
  const { sandbox } = await observe(await testRuntime(), {});
  const script = "my $x = 'x' x (20 << 20); fork; sleep 60";
  await sandbox.exec({ path: "perl", argv: ["perl", "-e", script], environment: { PATH } });
  await until(async () => (await sandbox.stats()).memoryBytes > 20 << 20);
  await until(async () => (await sandbox.stats()).tasks === 2);
});

test("without cgroups, limits are listed as ignored", async () => {
  const runtime = await testRuntime({ cgroups: "none" });
  expect(runtime.cgroups).toBe("none");
  const { sandbox } = await observe(runtime, { memoryMaxBytes: 1 << 30, tasksMax: 5 });
  expect(sandbox.ignoredLimits).toEqual(["memoryMaxBytes", "tasksMax"]);
});

test("stats leave out the page cache of a file that was written once", async ({ skip }) => {
  const { sandbox, output } = await observe(await testRuntime(), { memoryMaxBytes: 256 << 20 });
  if (sandbox.ignoredLimits?.length) skip("needs the memory controller");
  const file = `/var/tmp/flotilla-cache-${process.pid}`;
  const script = `exec 3>${file}; rm ${file}; head -c 48M /dev/zero >&3; echo written; exec sleep 60`;
  await sandbox.exec({ path: "sh", argv: ["sh", "-c", script], environment: { PATH } });
  await until(() => output.stdout.includes("written"));
  await until(async () => (await sandbox.stats()).memoryBytes < 24 << 20);
});
