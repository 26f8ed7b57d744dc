import { once } from "node:events";
import { existsSync, readFileSync, statSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { createRuntime, type Listener } from "@flotilla/container";
import { freePorts } from "@flotilla/test-support";
import { parseExecLine } from "@flotilla/units";
import { describe, expect, it, onTestFinished } from "vitest";
import { createSupervisor } from "../src/index.js";
import { placeOf } from "../src/socket/listen-address.js";
import { temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE, type RealHarness, startReal } from "./support/real.js";

if (CANNOT_SHARE) console.warn(`skipped: ${CANNOT_SHARE}`);

it("reads addresses as systemd.socket(5) writes them", () => {
  const at = (address: string) => placeOf({ kind: "stream", address })?.address;
  expect(at("/run/x")).toEqual({ family: "unix", path: "/run/x" });
  expect(at("@x")).toEqual({ family: "unix", path: "@x" });
  expect(at("127.0.0.1:80")).toEqual({ family: "inet", host: "127.0.0.1", port: 80 });
  expect(at("[::1]:80")).toEqual({ family: "inet6", host: "::1", port: 80 });
  const scoped = { family: "inet6", host: "fe80::1%eth0", port: 80 };
  expect(at("[fe80::1%eth0]:80")).toEqual(scoped);
  expect(at("[fe80::1]:80%eth0")).toEqual(scoped);
  expect(at("vsock::80")).toEqual({ family: "vsock", cid: 0xffff_ffff, port: 80 });
  expect(at("vsock:2:80")).toEqual({ family: "vsock", cid: 2, port: 80 });
  for (const bad of ["", "x", "70000"]) expect(at(bad)).toBeUndefined();
  const netlink = placeOf({ kind: "netlink", address: "kobject-uevent 1" });
  expect(netlink?.address).toEqual({ family: "netlink", protocol: 15, groups: 1 });
  expect(placeOf({ kind: "usb-function", address: "/x" })).toBeUndefined();
});

/** Answers connections on descriptor 3 with its pid, one a second at most, and ends after `n`. */
const server = (n: number): string =>
  `:/usr/bin/perl -e 'use Socket; open my $l, "+<&=", 3 or die $!; for (1 .. ${n}) { accept(my $c, $l) or die $!; syswrite $c, "$$ $ENV{LISTEN_FDNAMES}\\n"; close $c }'`;

async function ask(path: string): Promise<string> {
  const socket = connect(path);
  return String((await once(socket, "data"))[0]).trim();
}

/** Also once a child of the runtime that was forked just now has closed what it has. */
async function untilRefused(path: string): Promise<void> {
  const isRefused = async (): Promise<boolean> => {
    const socket = connect(path).on("error", () => {});
    const answer = once(socket, "connect").then(
      () => false,
      () => true,
    );
    return answer.finally(() => socket.destroy());
  };
  await expect.poll(isRefused).toBe(true);
}

function isOpen(path: string): boolean {
  return readFileSync("/proc/net/unix", "utf8").includes(` ${path}\n`);
}

describe.skipIf(CANNOT_SHARE)("socket activation", () => {
  it("starts the service with its sockets on a connection, and listens again after it exits", async () => {
    const path = join(await temporaryDirectory(), "run/s");
    const { supervisor, states, reached } = await startReal();
    await supervisor.load("e.service", `[Service]\nExecStart=${server(1)}\n`);
    await supervisor.load(
      "e.socket",
      `[Socket]\nListenStream=${path}\nFileDescriptorName=door\nRemoveOnStop=yes\n`,
    );
    expect(await supervisor.start("e.socket")).toBe("done");
    expect((await supervisor.status("e.service"))?.active).toBe("inactive");
    const first = await ask(path);
    expect(first).toMatch(/^\d+ door$/);
    await reached("e.service", ({ sub }) => sub === "dead");
    expect(await ask(path)).not.toBe(first);
    await expect
      .poll(() => states("e.socket").slice(0, 4))
      .toEqual(["listening", "running", "listening", "running"]);
    await expect.poll(async () => (await supervisor.status("e.socket"))?.sub).toBe("listening");
    expect(await supervisor.stop("e.socket")).toBe("done");
    await untilRefused(path);
  });

  it("a socket keeps listening across a supervisor handover", async () => {
    const directory = await temporaryDirectory();
    const path = join(directory, "s");
    const first = await startReal(directory, { adoptMs: 60_000 });
    await first.supervisor.load("e.service", `[Service]\nExecStart=${server(1)}\n`);
    await first.supervisor.load("e.socket", `[Socket]\nListenStream=${path}\n`);
    await first.supervisor.start("e.socket");
    await first.supervisor.detach();
    const asked = ask(path);
    await startReal(directory, { adoptMs: 60_000 });
    expect(await asked).toMatch(/^\d+ e.socket$/);
  });

  it("reloaded while listening: old addresses close, new ones wait for a start, other settings apply", async () => {
    const directory = await temporaryDirectory();
    const [kept, old, added] = ["kept", "old", "added"].map((name) => join(directory, name));
    const { supervisor, reached } = await startReal(directory, { adoptMs: 60_000 });
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/false\n");
    await supervisor.load("other.service", `[Service]\nExecStart=${server(1)}\n`);
    await supervisor.load("e.socket", `[Socket]\nListenStream=${old}\nListenStream=${kept}\n`);
    await supervisor.start("e.socket");
    const changedText = `[Socket]\nListenStream=${kept}\nListenStream=${added}\nService=other.service\nFileDescriptorName=door\n`;
    await supervisor.load("e.socket", changedText);
    await expect.poll(() => isOpen(old!)).toBe(false);
    expect(isOpen(added!)).toBe(false);
    expect(await ask(kept!)).toMatch(/^\d+ door$/);
    await reached("other.service", ({ sub }) => sub === "dead");
    // The next supervisor does not try it either: that could fail, and close what is open.
    await supervisor.detach();
    const next = await startReal(directory, { adoptMs: 60_000 });
    expect(await ask(kept!)).toMatch(/^\d+ door$/);
    expect(isOpen(added!)).toBe(false);
    await next.reached("other.service", ({ sub }) => sub === "dead");
    expect(await next.supervisor.restart("e.socket")).toBe("done");
    expect(isOpen(added!)).toBe(true);
  });

  it("reopens its sockets when the runtime has lost them", async () => {
    const path = join(await temporaryDirectory(), "s");
    const { supervisor, runtime, notes } = await startReal();
    await supervisor.load("e.service", `[Service]\nExecStart=${server(1)}\n`);
    await supervisor.load("e.socket", `[Socket]\nListenStream=${path}\n`);
    await supervisor.start("e.socket");
    process.kill(runtime.helperPid, "SIGKILL");
    // Until then, a client may still connect to the old socket and get no answer.
    await expect.poll(async () => (await notes("e.socket")).join()).toContain("lost the listeners");
    await expect.poll(() => ask(path).catch(String)).toMatch(/^\d+ e.socket$/);
  });

  it("a listener that comes while the supervisor lets go is not its business any more", async () => {
    const path = join(await temporaryDirectory(), "s");
    const { supervisor, runtime } = await startReal(undefined, { adoptMs: 60_000 });
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/true\n");
    await supervisor.load("e.socket", `[Socket]\nListenStream=${path}\n`);
    const { listen } = runtime;
    const listener = await new Promise<Listener>((resolve) => {
      runtime.listen = async (spec) => {
        const made = await listen.call(runtime, spec);
        const gone = supervisor.detach();
        void gone.then(() => resolve(made));
        return made;
      };
      void supervisor.start("e.socket");
    });
    expect(listener.onLost).toBeUndefined();
  });

  it("accepts no more connections if stopped during adoption", async () => {
    const directory = await temporaryDirectory();
    const path = join(directory, "s");
    const first = await startReal(directory, { adoptMs: 60_000 });
    await first.supervisor.load("e.service", `[Service]\nExecStart=${server(1)}\n`);
    await first.supervisor.load("e.socket", `[Socket]\nListenStream=${path}\n`);
    await first.supervisor.start("e.socket");
    await first.supervisor.detach();
    const runtime = await createRuntime({ directory: join(directory, "runtime"), adoptMs: 60_000 });
    const { listen } = runtime;
    const late = new Promise<void>((isMade) => {
      runtime.listen = async (spec) => {
        await sleep(100);
        const listener = await listen.call(runtime, spec);
        isMade();
        return listener;
      };
    });
    const supervisor = await createSupervisor({ runtime, directory: join(directory, "state") });
    onTestFinished(() => supervisor.shutdown());
    expect(await supervisor.stop("e.socket")).toBe("done");
    await late;
    await untilRefused(path);
  });

  it("Accept=yes: a service that is not let start does not count as a connection", async () => {
    const path = join(await temporaryDirectory(), "s");
    const { supervisor } = await startReal();
    await supervisor.load(
      "e@.service",
      "[Unit]\nConditionPathExists=/not/there\n[Service]\nExecStart=/bin/true\n",
    );
    await supervisor.load("e.socket", `[Socket]\nListenStream=${path}\nAccept=yes\n`);
    await supervisor.start("e.socket");
    await once(connect(path).resume(), "close");
    await expect
      .poll(() => supervisor.list().map(({ name }) => name))
      .toEqual(["e@.service", "e.socket"]);
  });

  it.each(["127.0.0.1:", ""])(
    "Accept=yes: serves a connection to %sPORT, and names its peer",
    async (prefix) => {
      const { supervisor } = await startReal();
      const [port] = await freePorts(1);
      await supervisor.load(
        "e@.service",
        "[Service]\nStandardInput=socket\nExecStart=/bin/sh -c 'echo $$REMOTE_ADDR $$REMOTE_PORT'\n",
      );
      await supervisor.load("e.socket", `[Socket]\nListenStream=${prefix}${port}\nAccept=yes\n`);
      await supervisor.start("e.socket");
      const client = connect(port, "127.0.0.1");
      await once(client, "connect");
      const expected = `127.0.0.1 ${client.localPort}\n`;
      expect(await text(client)).toBe(expected);
    },
  );

  it("Accept=yes: a service for each connection, up to MaxConnections=, over a killed supervisor", async () => {
    const directory = await temporaryDirectory();
    const path = join(directory, "s");
    const first = await startReal(directory, { adoptMs: 60_000 });
    const instances = (harness: RealHarness) =>
      harness.supervisor
        .list()
        .filter(({ name }) => name.startsWith("e@") && name !== "e@.service");
    await first.supervisor.load(
      "e@.service",
      "[Service]\nStandardInput=socket\nExecStart=/bin/sh -c 'echo $$$$; read line; echo $$line'\n",
    );
    await first.supervisor.load(
      "e.socket",
      `[Socket]\nListenStream=${path}\nAccept=yes\nMaxConnections=2\nSocketMode=0660\nSocketGroup=nogroup\n`,
    );
    expect(await first.supervisor.start("e.socket")).toBe("done");
    expect(statSync(path).gid).toBe(65_534);
    const nextReply = async (socket: Socket) => String((await once(socket, "data"))[0]).trim();
    const [one, two] = [connect(path), connect(path)];
    expect(await nextReply(one)).not.toBe(await nextReply(two));
    await expect.poll(() => instances(first).map(({ sub }) => sub)).toEqual(["running", "running"]);
    const dropped = connect(path);
    dropped.resume();
    await once(dropped, "close");
    await first.supervisor.detach();
    const second = await startReal(directory, { adoptMs: 60_000 });
    one.write("bye\n");
    expect(await nextReply(one)).toBe("bye");
    await expect.poll(() => instances(second).length).toBe(1);
    expect(await nextReply(connect(path))).toMatch(/^\d+$/);
  });

  it("hands sockets over that block, unless NonBlocking=yes", async () => {
    const { supervisor, output } = await startReal();
    const path = join(await temporaryDirectory(), "s");
    await supervisor.load("e.socket", `[Socket]\nListenStream=${path}\n`);
    const script =
      ':/usr/bin/perl -MFcntl -e \'open my $l, "+<&=", 3; print fcntl($l, F_GETFL, 0) & O_NONBLOCK ? 1 : 0, "\\n"\'';
    for (const more of ["", "NonBlocking=yes\n"]) {
      await supervisor.load("e.service", `[Service]\nType=oneshot\n${more}ExecStart=${script}\n`);
      await supervisor.start("e.socket");
      expect(await supervisor.start("e.service")).toBe("done");
    }
    expect(await output("e.service")).toEqual(["0", "1"]);
  });

  it("exec works for a service whose standard input is a socket", async () => {
    const { supervisor } = await startReal();
    const path = join(await temporaryDirectory(), "fifo");
    const socket = `[Socket]\nListenFIFO=${path}\nFileDescriptorName=x\n`;
    const service = "[Service]\nStandardInput=fd:x\nExecStart=/bin/sleep 60\n";
    await supervisor.load("e.service", service);
    await supervisor.load("e.socket", socket);
    await supervisor.start("e.socket");
    expect(await supervisor.start("e.service")).toBe("done");
    const [command] = parseExecLine("/bin/true").commands;
    const exit = await supervisor.exec("e.service", command!, {
      signal: AbortSignal.timeout(20_000),
    });
    expect(exit).toEqual({ type: "exited", code: 0 });
  });

  it("ignores and reports rejected socket options and unsupported settings", async () => {
    const { supervisor, notes } = await startReal();
    const path = join(await temporaryDirectory(), "s");
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/true\n");
    await supervisor.load(
      "e.socket",
      `[Socket]\nListenStream=${path}\nTCPCongestion=cubic\nSmackLabel=x\n`,
    );
    expect(await supervisor.start("e.socket")).toBe("done");
    const reported = (await notes("e.socket")).join("\n");
    expect(reported).toContain("Ignoring a socket option that could not be set: TCP_CONGESTION: ");
    expect(reported).toContain("Not enforced by this supervisor: SmackLabel.");
  });

  it("TimeoutSec= ends a command of a socket, and a stop does so at once", async () => {
    const { supervisor, notes, reached } = await startReal();
    const path = join(await temporaryDirectory(), "s");
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/true\n");
    const text = `[Socket]\nListenStream=${path}\nExecStartPost=/bin/sleep 60\n`;
    await supervisor.load("e.socket", `${text}TimeoutSec=200ms\n`);
    expect(await supervisor.start("e.socket")).toBe("failed");
    expect((await supervisor.status("e.socket"))?.result).toBe("timeout");
    expect((await notes("e.socket")).join()).toContain("ExecStartPost= failed.");
    await untilRefused(path);
    await supervisor.load("f.service", "[Service]\nExecStart=/bin/true\n");
    await supervisor.load("f.socket", text);
    const started = supervisor.start("f.socket");
    await reached("f.socket", ({ sub }) => sub === "start-post");
    expect(await supervisor.stop("f.socket")).toBe("done");
    expect(await started).toBe("canceled");
  });

  it("commands that were under way when a supervisor went are run again by the next", async () => {
    const directory = await temporaryDirectory();
    const [path, runs] = [join(directory, "s"), join(directory, "runs")];
    const first = await startReal(directory, { adoptMs: 60_000 });
    await first.supervisor.load("e.service", `[Service]\nExecStart=${server(1)}\n`);
    const command = `echo x >> ${runs}; test $$(wc -l < ${runs}) = 2 || sleep 60`;
    await first.supervisor.load(
      "e.socket",
      `[Socket]\nListenStream=${path}\nExecStartPost=/bin/sh -c '${command}'\n`,
    );
    void first.supervisor.start("e.socket");
    await first.reached("e.socket", ({ sub }) => sub === "start-post");
    await expect.poll(() => existsSync(runs) && readFileSync(runs, "utf8")).toBe("x\n");
    await first.supervisor.detach();
    const { reached } = await startReal(directory, { adoptMs: 60_000 });
    await reached("e.socket", ({ sub }) => sub === "listening");
    expect(await ask(path)).toMatch(/^\d+ e.socket$/);
  });

  it("fails rather than listen more widely than configured", async () => {
    const { supervisor } = await startReal();
    const socket = (more: string) => supervisor.load("e.socket", `[Socket]\n${more}\n`);
    expect(await socket("ListenStream=80\nPrivateNetwork=yes")).toMatchObject({ load: "error" });
    expect(await socket("ListenUSBFunction=/x")).toMatchObject({ load: "error" });
    await expect(supervisor.start("e.socket")).rejects.toThrow("ListenUSBFunction= is not supp");
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/true\n");
    await socket("ListenStream=127.0.0.1:7398\nBindToDevice=nowhere0");
    expect(await supervisor.start("e.socket")).toBe("failed");
  });

  it("NetworkNamespacePath=: a socket in the network of a service", async () => {
    const { supervisor, reached } = await startReal();
    const text = "[Service]\nExecStart=/bin/sleep 60\nType=exec\nPrivateNetwork=yes\n";
    await supervisor.load("a.service", text);
    await supervisor.start("a.service");
    const { mainPid } = await reached("a.service", ({ sub }) => sub === "running");
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/true\n");
    // An address of this process's own: nobody else listens there.
    const address = [127, 1 + (process.pid >> 16), (process.pid >> 8) & 255, process.pid & 255];
    const inTable = `${Buffer.from(address.toReversed()).toString("hex").toUpperCase()}:1CE7 `;
    const listens = (pid: number | "self") =>
      readFileSync(`/proc/${pid}/net/tcp`, "utf8").includes(inTable);
    const socket = `[Socket]\nListenStream=${address.join(".")}:7399\n`;
    await supervisor.load("e.socket", `${socket}NetworkNamespacePath=/proc/${mainPid}/ns/net\n`);
    expect(await supervisor.start("e.socket")).toBe("done");
    expect([listens(mainPid), listens("self")]).toEqual([true, false]);
    await supervisor.load("f.service", "[Service]\nExecStart=/bin/true\n");
    await supervisor.load("f.socket", socket);
    expect(await supervisor.start("f.socket")).toBe("done");
    expect(listens("self")).toBe(true);
  });

  it("fails where it cannot listen, and says why", async () => {
    const { supervisor, notes } = await startReal();
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/true\n");
    for (const address of ["/proc/none/socket", "192.0.2.1:80"]) {
      await supervisor.load("e.socket", `[Socket]\nListenStream=${address}\n`);
      expect(await supervisor.start("e.socket")).toBe("failed");
    }
    expect((await supervisor.status("e.socket"))?.result).toBe("resources");
    expect((await notes("e.socket")).join("\n")).toContain("Failed to listen");
  });
});
