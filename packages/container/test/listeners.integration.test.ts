import { once } from "node:events";
import { mkdir, open, stat, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { expect, test } from "vitest";
import { HOST, observe, PATH, temporaryDirectory, testRuntime, until } from "./support.js";

const skip = !canCreateCgroups;
if (skip) console.warn("skipped: sockets need cgroups, and root to make them");

/** Answers one connection on each descriptor that it was given, with its number; each must wait for one. */
const SERVER =
  'use Socket; use Fcntl; $ENV{LISTEN_PID} == $$ or die; for my $n (3 .. 2 + $ENV{LISTEN_FDS}) { open my $l, "+<&=", $n or die $!; fcntl($l, F_GETFL, 0) & O_NONBLOCK and die; accept(my $c, $l) or die $!; syswrite $c, "fd $n"; close $c } print "served\\n"';

test.skipIf(skip)("sockets wait in the helper, notify once, and are passed in order", async () => {
  const directory = await temporaryDirectory();
  const runtime = await testRuntime();
  const path = join(directory, "s");
  const tcp = await runtime.listen({
    id: "a#0",
    type: "stream",
    address: { family: "inet", host: HOST, port: 0 },
  });
  const unix = await runtime.listen({
    id: "a#1",
    type: "stream",
    address: { family: "unix", path },
    mode: 0o600,
  });
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect(tcp.port).toBeGreaterThan(0);
  let notifications = 0;
  await tcp.arm(() => {
    notifications += 1;
  });
  const first = connect(tcp.port, HOST);
  const second = connect(path);
  await until(() => notifications === 1);
  const { sandbox, output } = await observe(runtime);
  const server = await sandbox.exec({
    path: "perl",
    argv: ["perl", "-e", SERVER],
    environment: { PATH },
    listeners: [tcp.id, unix.id],
    limits: { NOFILE: { soft: 32, hard: 32 } },
  });
  const received = await Promise.all(
    [first, second].map(async (socket) => String((await once(socket, "data"))[0])),
  );
  expect(received).toEqual(["fd 3", "fd 4"]);
  expect(await server.exited).toEqual({ type: "exited", code: 0 });
  await until(() => output.stdout === "served\n");
  expect(notifications).toBe(1);
  await tcp.close();
  await unix.close();
  // A child that was forked just now has yet to close what it has.
  await until(async () => {
    const late = connect(tcp.port, HOST).on("error", () => {});
    const end = await once(late, "connect").catch(({ code }) => code);
    late.destroy();
    return end === "ECONNREFUSED";
  });
});

test.skipIf(skip)("a connection reset before accept does not break the listener", async () => {
  const runtime = await testRuntime();
  const address = { family: "inet", host: HOST, port: 0 } as const;
  const listener = await runtime.listen({ id: "a", type: "stream", address });
  const client = connect(listener.port, HOST);
  await once(client, "connect");
  client.resetAndDestroy();
  await once(client, "close");
  expect(await listener.accept()).toBeUndefined();
  connect(listener.port, HOST).on("error", () => {});
  await until(async () => (await listener.accept())?.peer.family === "inet");
});

test.skipIf(skip)("open listeners get onLost when the helper dies", async () => {
  const runtime = await testRuntime();
  const address = { family: "inet", host: HOST, port: 0 } as const;
  const listen = (id: string) => runtime.listen({ id, type: "stream", address });
  const [kept, closed] = [await listen("a"), await listen("b")];
  const notifications: string[] = [];
  for (const one of [kept, closed]) one.onLost = () => notifications.push(one.id);
  await closed.close();
  process.kill(runtime.helperPid, "SIGKILL");
  await until(() => notifications.length > 0);
  expect(notifications).toEqual(["a"]);
});

test.skipIf(skip)("reports an address that is in use", async () => {
  const runtime = await testRuntime();
  const taken = await runtime.listen({
    id: "a",
    type: "stream",
    address: { family: "inet", host: HOST, port: 0 },
  });
  const again = runtime.listen({
    id: "b",
    type: "stream",
    address: { family: "inet", host: HOST, port: taken.port },
  });
  await expect(again).rejects.toMatchObject({ message: expect.stringContaining("in use") });
});

test("reports a path when it appears, and a file when it is closed after writing", async () => {
  const directory = await temporaryDirectory();
  const runtime = await testRuntime({ cgroups: "none" });
  const path = join(directory, "not/yet/there");
  const notifications: string[] = [];
  const listen = async (type: "changes" | "writes") => {
    const listener = await runtime.listen({ id: type, type, address: { family: "unix", path } });
    await listener.arm(() => notifications.push(type));
    return listener;
  };
  /** After two round trips to the helper, all its pending events have arrived. */
  const upToNow = async () => {
    const address = { family: "unix", path: "/" } as const;
    await (await runtime.listen({ id: "next", type: "changes", address })).close();
    return notifications.splice(0);
  };
  const coming = await listen("changes");
  await mkdir(dirname(path), { recursive: true });
  expect(await upToNow()).toEqual([]);
  await writeFile(path, "");
  expect(await upToNow()).toEqual(["changes"]);
  // Nobody has taken it: it waits still.
  await coming.arm(() => notifications.push("again"));
  expect(await upToNow()).toEqual(["again"]);
  await coming.close();
  await listen("changes");
  await listen("writes");
  const file = await open(path, "a");
  await file.write("begin");
  expect(await upToNow()).toEqual(["writes"]);
  await file.close();
  expect(await upToNow()).toEqual(["changes"]);
});

test.skipIf(skip)("reports the exit of an orphaned daemon", async () => {
  const { sandbox, output } = await observe(await testRuntime());
  const starter = await sandbox.exec({
    path: "sh",
    argv: ["sh", "-c", "sleep 1000 & echo $!"],
    environment: { PATH },
  });
  await starter.exited;
  await until(() => output.stdout.endsWith("\n"));
  const orphan = await sandbox.watch(Number(output.stdout));
  await sandbox.signal(orphan.pid, "SIGTERM");
  expect(await orphan.exited).toMatchObject({ type: "signaled" });
  await expect(sandbox.watch(1)).rejects.toMatchObject({ code: "no-process" });
});

test.skipIf(skip)(
  "the helper's descriptors do not count against a process's NOFILE limit",
  async () => {
    const runtime = await testRuntime();
    const address = { family: "inet", host: HOST, port: 0 } as const;
    const listen = (_: unknown, index: number) =>
      runtime.listen({ id: `${index}`, type: "datagram", address });
    const listeners = (await Promise.all(Array.from({ length: 40 }, listen))).map(({ id }) => id);
    const { shell } = await observe(runtime);
    const settings = { user: "nobody", limits: { NOFILE: { soft: 32, hard: 32 } } };
    expect(await shell("true", settings)).toEqual({ type: "exited", code: 0 });
    const handed = { ...settings, listeners: listeners.slice(0, 2) };
    expect(await shell("test -S /dev/fd/4 -a ! -e /dev/fd/5", handed)).toMatchObject({ code: 0 });
  },
);

test.skipIf(skip)(
  "options that the kernel rejects are reported, and fatal only if required",
  async () => {
    const runtime = await testRuntime();
    const address = { family: "inet", host: HOST, port: 0 } as const;
    const listen = (options: Record<string, number | string>) =>
      runtime.listen({ id: JSON.stringify(options), type: "stream", address, options });
    const wanted = { SO_KEEPALIVE: 1, TCP_CONGESTION: "none such", IP_TTL: 3 };
    const { refusedOptions } = await listen(wanted);
    expect(refusedOptions).toEqual(["TCP_CONGESTION: No such file or directory"]);
    const lost = listen({ SO_BINDTODEVICE: "none0" });
    await expect(lost).rejects.toMatchObject({
      message: expect.stringContaining("SO_BINDTODEVICE"),
    });
    await expect(listen({ SO_NONE: 1 })).rejects.toMatchObject({ code: "invalid-argument" });
  },
);

test.skipIf(skip)("arming a listener with flush drops pending connections", async () => {
  const runtime = await testRuntime();
  const address = { family: "inet", host: HOST, port: 0 } as const;
  const listener = await runtime.listen({ id: "a", type: "stream", address });
  const dropped = once(connect(listener.port, HOST), "close");
  let notifications = 0;
  const notify = () => {
    notifications += 1;
  };
  // Connected is not yet waiting to be accepted: on a busy machine the kernel is behind.
  await listener.arm(notify);
  await until(() => notifications === 1);
  notifications = 0;
  await listener.arm(notify, { flush: true });
  await dropped;
  expect(notifications).toBe(0);
  connect(listener.port, HOST).on("error", () => {});
  await until(() => notifications === 1);
});
