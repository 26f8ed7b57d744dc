import { existsSync } from "node:fs";
import { appendFile, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { isAlive } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { systemClock } from "../src/clock.js";
import { type Clock, createSupervisor } from "../src/index.js";
import { buildDaemon, type DaemonProgram } from "./support/daemon-process.js";
import { FakeClock } from "./support/fake-clock.js";
import { endAfterTest, temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE, type RealHarness, startReal } from "./support/real.js";

const A = "a.service";
if (CANNOT_SHARE) console.warn(`skipped: ${CANNOT_SHARE}`);

let daemon: DaemonProgram;
beforeAll(async () => {
  daemon = await buildDaemon();
}, 60_000);
afterAll(() => daemon.remove());

/** Stores two files with their names in them, or reads what it is given. */
const STORE = `use Socket;
sub say_it {
  my ($m, $f) = @_;
  socket(my $s, AF_UNIX, SOCK_DGRAM, 0);
  connect($s, pack_sockaddr_un($ENV{NOTIFY_SOCKET}));
  my ($v, $c) = (pack("PQ", $m, length $m), pack("Q l3 x4", 20, 1, 1, fileno $f));
  my $h = pack "Q2 P Q P Q2", 0, 0, $v, 1, $c, 24, 0;
  syscall(46, fileno $s, $h, 0) > 0 or die $!;
}
$| = 1;
if ($ENV{LISTEN_FDS}) {
  my @texts = map { open my $f, "<&=", $_; sysseek $f, 0, 0; sysread $f, my $t, 9; $t } 3, 4;
  print "$ENV{LISTEN_FDS} @texts\\n";
} else {
  for my $name (qw(early late)) {
    open my $file, "+>", undef;
    syswrite $file, $name;
    say_it("FDSTORE=1", $file);
  }
}
say_it("READY=1", \\*STDIN);
sleep 60;
`;

const startSuccessor = (directory: string, clock?: Clock): Promise<RealHarness> =>
  startReal(directory, { adoptMs: 60_000 }, clock);

/** A supervisor that lets go, in this process. */
async function left(directory: string, units: Readonly<Record<string, string>>): Promise<void> {
  const { supervisor } = await startSuccessor(directory);
  for (const [name, content] of Object.entries(units)) await supervisor.load(name, content);
  for (const name of Object.keys(units)) await supervisor.start(name);
  await supervisor.detach();
}

describe.skipIf(CANNOT_SHARE)("units outlive their supervisor", () => {
  it("after SIGKILL, the next supervisor adopts the units, logs their pending output and stops them", async () => {
    const directory = await temporaryDirectory();
    const go = join(directory, "go");
    const web = `[Unit]\nDescription=the web\n[Service]\nExecStart=/bin/sh -c 'echo before; until [ -e ${go} ]; do sleep 0.02; done; echo after; exec sleep 60'\n`;
    const units = {
      [A]: web,
      "done.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
      "t.target": "[Unit]\nDescription=a target\n",
    };
    // Output that a killed supervisor has read but not yet written is lost.
    await daemon.runAndKill(directory, units, "before");
    await writeFile(go, "");
    const { supervisor, logged, output, states } = await startSuccessor(directory);
    const status = (await supervisor.status(A))!;
    expect(status).toMatchObject({ active: "active", sub: "running", description: "the web" });
    expect(isAlive(status.mainPid)).toBe(true);
    expect((await supervisor.status("done.service"))?.sub).toBe("exited");
    expect((await supervisor.status("t.target"))?.active).toBe("active");
    expect(supervisor.content(A)).toBe(web);
    await logged(A, "after");
    expect(await output(A)).toEqual(["before", "after"]);
    expect(await supervisor.stop(A)).toBe("done");
    expect(states(A)).toEqual(["stop-sigterm", "dead"]);
    expect(isAlive(status.mainPid)).toBe(false);
  });

  it("a handover loses no line and divides none, and the unit does not block meanwhile", async () => {
    const directory = await temporaryDirectory();
    const [script, go, done] = ["count.pl", "go", "done"].map((name) => join(directory, name));
    // Each write ends in the middle of a line. After `go`, it writes 2 MB more.
    await writeFile(
      script!,
      `my $n = 0;
      sub step { syswrite STDOUT, ++$n . "x" x $_[0] . "\\nline " }
      syswrite STDOUT, "line ";
      until (-e "${go}") { step(0); select undef, undef, undef, 0.0005 }
      step(1000) for 1 .. 2000;
      syswrite STDOUT, "end\\n";
      open my $file, ">", "${done}";
      sleep 60;`,
    );
    await left(directory, { [A]: `[Service]\nExecStart=/usr/bin/perl ${script}\n` });
    for (const line of ["line 50", "line 200", "line 400"]) {
      const { supervisor, logged } = await startSuccessor(directory);
      await logged(A, line);
      await supervisor.detach();
    }
    await writeFile(go!, "");
    await expect.poll(() => existsSync(done!), { timeout: 20_000 }).toBe(true);
    const { logged, output } = await startSuccessor(directory);
    await logged(A, "line end");
    const lines = (await output(A)).slice(0, -1).map((line) => line.replace(/x+$/, ""));
    expect(lines).toEqual(lines.map((_, index) => `line ${index + 1}`));
  });

  it("timers keep their deadline, and a file changed during the handover triggers its unit", async () => {
    const directory = await temporaryDirectory();
    const file = join(directory, "file");
    await writeFile(file, "");
    const before = systemClock.steady();
    await daemon.runAndKill(directory, {
      [A]: "[Service]\nType=oneshot\nExecStart=/bin/true\n",
      "a.timer": "[Timer]\nOnActiveSec=1h\n",
      "a.path": `[Path]\nPathChanged=${file}\n`,
    });
    const after = systemClock.steady();
    await appendFile(file, "changed");
    const { supervisor, reached } = await startSuccessor(directory);
    // Uses the monotonic clock, which is the same for all processes.
    const ahead = systemClock.now() - systemClock.steady();
    const next = ((await supervisor.status("a.timer"))?.nextTriggerAt ?? 0) - ahead;
    expect(next).toBeGreaterThanOrEqual(before + 3_600_000 - 5);
    expect(next).toBeLessThanOrEqual(after + 3_600_000 + 5);
    await reached("a.path", ({ sub }) => sub === "running");
    await reached(A, ({ sub }) => sub === "dead");
  });

  it("path units detect changes made during the handover", async () => {
    const directory = await temporaryDirectory();
    const [file, flag] = [join(directory, "file"), join(directory, "flag")];
    await writeFile(file, "");
    const harness = await startSuccessor(directory);
    const service = "[Service]\nExecStart=/bin/sleep 60\n";
    const units = { c: `PathChanged=${file}`, e: `PathExists=${flag}` };
    for (const [name, path] of Object.entries(units)) {
      await harness.supervisor.load(`${name}.service`, service);
      await harness.supervisor.load(`${name}.path`, `[Path]\n${path}\n`);
      await harness.supervisor.start(`${name}.path`);
    }
    await harness.supervisor.detach();
    await appendFile(file, "changed");
    await writeFile(flag, "");
    const { reached } = await startSuccessor(directory);
    await reached("c.service", ({ sub }) => sub === "running");
    await reached("e.service", ({ sub }) => sub === "running");
  });

  it("killed with them, it leaves nothing of them: neither secrets nor locks", async () => {
    const directory = await temporaryDirectory();
    // Others have units, too, and all secrets are in one place.
    const name = basename(directory);
    const [run, secrets] = [`/run/${name}`, `/run/credentials/${name}.service`];
    const script = `echo $$PPID >${run}/lock; echo up; exec sleep 60`;
    const lines = [`RuntimeDirectory=${name}`, "SetCredential=x:y", "PrivateTmp=yes"];
    const unit = `[Service]\n${lines.join("\n")}\nExecStart=/bin/sh -c '${script}'\n`;
    await daemon.runAndKill(directory, { [`${name}.service`]: unit }, "up");
    process.kill(Number(await readFile(`${run}/lock`, "utf8")), "SIGKILL");
    expect(existsSync(secrets)).toBe(true);
    await startSuccessor(directory);
    expect([run, secrets].filter(existsSync)).toEqual([]);
  });

  it("an end in the gap is seen with its status, and restarted as the unit says", async () => {
    const directory = await temporaryDirectory();
    const [go, marker] = [join(directory, "go"), join(directory, "ran")];
    const script = `test -e ${marker} && exec sleep 60; until [ -e ${go} ]; do sleep 0.02; done; echo > ${marker}; exit 3`;
    await daemon.runAndKill(directory, {
      [A]: `[Service]\nRestart=on-failure\nRestartSec=10ms\nExecStart=/bin/sh -c '${script}'\n`,
    });
    await writeFile(go, "");
    await expect.poll(() => existsSync(marker)).toBe(true);
    const { reached, states, supervisor, notes } = await startSuccessor(directory);
    await reached(A, ({ sub, restarts }) => sub === "running" && restarts === 1);
    expect(states(A)).toEqual(["failed", "auto-restart", "dead", "running"]);
    expect((await notes(A)).join("\n")).toContain("status=3");
    expect((await supervisor.status(A))?.restarts).toBe(1);
  });

  it("killed before it noted that a process runs: it is neither run twice nor lost", async () => {
    const directory = await temporaryDirectory();
    const runtime = await createRuntime({ directory: join(directory, "runtime"), adoptMs: 60_000 });
    let dead = false;
    const supervisor = await createSupervisor({
      directory: join(directory, "state"),
      runtime: {
        create: (spec) => runtime.create(spec),
        note: (key, value) => {
          if (!dead) runtime.note?.(key, value);
          dead ||= value.includes('"pending"');
        },
        detach: () => runtime.detach(),
        [Symbol.asyncDispose]: () => runtime[Symbol.asyncDispose](),
      },
    });
    endAfterTest(supervisor);
    await supervisor.load(A, "[Service]\nExecStart=/bin/sleep 60\n");
    await supervisor.start(A);
    const { mainPid } = (await supervisor.status(A))!;
    await supervisor.detach();
    const next = await startSuccessor(directory);
    await next.reached(A, ({ sub }) => sub === "running");
    expect((await next.supervisor.status(A))?.mainPid).toBe(mainPid);
    expect(await next.supervisor.start(A)).toBe("done");
    expect(isAlive(mainPid)).toBe(true);
    expect(await next.supervisor.stop(A)).toBe("done");
    expect(isAlive(mainPid)).toBe(false);
  });

  it("a start and its job resume after a detach", async () => {
    const directory = await temporaryDirectory();
    const go = join(directory, "go");
    const first = await startSuccessor(directory);
    const wait = `/bin/sh -c 'until [ -e ${go} ]; do sleep 0.02; done; echo once'`;
    await first.supervisor.load(
      "schema.service",
      `[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=${wait}\nExecStart=/bin/echo twice\n`,
    );
    await first.supervisor.load(
      A,
      "[Unit]\nRequires=schema.service\nAfter=schema.service\n[Service]\nExecStart=/bin/sleep 60\n",
    );
    void first.supervisor.start(A);
    await first.reached("schema.service", ({ sub }) => sub === "start");
    await first.supervisor.detach();
    await writeFile(go, "");
    const second = await startSuccessor(directory);
    await second.reached(A, ({ sub }) => sub === "running");
    expect(second.states("schema.service")).toEqual(["exited"]);
    expect(await second.output("schema.service")).toEqual(["once", "twice"]);
  });

  it("an automatic restart that waits for another unit is still announced after a detach", async () => {
    const directory = await temporaryDirectory();
    const first = await startSuccessor(directory);
    const blocksSecondRun = `/bin/sh -c 'mkdir ${directory}/ran || exec sleep 60'`;
    await first.supervisor.load(
      "schema.service",
      `[Service]\nType=oneshot\nExecStart=${blocksSecondRun}\n`,
    );
    await first.supervisor.load(
      A,
      "[Unit]\nWants=schema.service\nAfter=schema.service\n[Service]\nExecStart=/bin/false\nRestart=always\n",
    );
    await first.supervisor.start(A);
    const waiting = { active: "inactive", restarts: 1, willRestart: true };
    await expect.poll(() => first.supervisor.peek(A)).toMatchObject(waiting);
    await first.supervisor.detach();

    const second = await startSuccessor(directory);
    expect(second.supervisor.peek(A)).toMatchObject(waiting);
  });

  it("the watchdog keeps running, and a new definition applies at the next start", async () => {
    const directory = await temporaryDirectory();
    const clock = new FakeClock(0);
    const first = await startSuccessor(directory, clock);
    await first.supervisor.load(A, "[Service]\nWatchdogSec=10\nExecStart=/bin/sleep 60\n");
    await first.supervisor.start(A);
    await first.supervisor.load(A, "[Service]\nRestart=no\nExecStart=/bin/sleep 61\n");
    await first.supervisor.detach();
    const { reached, supervisor } = await startSuccessor(directory, clock);
    clock.pass(10_000);
    expect((await reached(A, ({ sub }) => sub === "failed")).result).toBe("watchdog");
    await supervisor.start(A);
    expect(supervisor.content(A)).toContain("61");
    expect((await supervisor.status(A))?.sub).toBe("running");
  });

  it("stored file descriptors are passed to the service's next process", async () => {
    const directory = await temporaryDirectory();
    const script = join(directory, "store.pl");
    await writeFile(script, STORE);
    const unit = `[Service]\nType=notify\nFileDescriptorStoreMax=4\nExecStart=/usr/bin/perl ${script}\n`;
    await daemon.runAndKill(directory, { [A]: unit });
    const { supervisor, output } = await startSuccessor(directory);
    expect(await supervisor.restart(A)).toBe("done");
    expect(await output(A)).toEqual(["2 late early"]);
    await supervisor.stop(A);
    await supervisor.start(A);
    // Descriptors stored again after a stop survive the next handover.
    await supervisor.detach();
    const again = await startSuccessor(directory);
    await again.supervisor.stop(A);
    expect(again.runtime.keptDescriptors(A)).toEqual([]);
  });

  it("later commands and joining units share the adopted unit's network and /tmp", async () => {
    const directory = await temporaryDirectory();
    const look = "/bin/sh -c 'readlink /proc/self/ns/net; ls /tmp'";
    const text = `[Service]\nPrivateNetwork=yes\nPrivateTmp=yes\nType=oneshot\nRemainAfterExit=yes\n`;
    const first = `${text}ExecStart=/bin/sh -c 'touch /tmp/kept; readlink /proc/self/ns/net'\nExecReload=${look}\n`;
    await left(directory, { [A]: first });
    const { supervisor, output } = await startSuccessor(directory);
    expect(await supervisor.reload(A)).toBe("done");
    const [network, ...later] = await output(A);
    expect(later).toEqual([network, "kept"]);
    await supervisor.load("b.service", `[Unit]\nJoinsNamespaceOf=${A}\n${text}ExecStart=${look}\n`);
    await supervisor.start("b.service");
    expect(await output("b.service")).toEqual([network, "kept"]);
  });

  it("an adopted unit can be detached again, and is killed if it is not adopted", async () => {
    const directory = await temporaryDirectory();
    await left(directory, { [A]: "[Service]\nExecStart=/bin/sleep 60\n" });
    const again = await startSuccessor(directory);
    const { mainPid } = (await again.supervisor.status(A))!;
    await again.supervisor.detach();
    const { supervisor } = await startReal(directory);
    expect(supervisor.list()).toEqual([]);
    expect(isAlive(mainPid)).toBe(false);
  });
});
