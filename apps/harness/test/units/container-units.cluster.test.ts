import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isAlive } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { untilLogged } from "../observe.js";
import { busyboxRoot, containers } from "./containers.js";
import { ImageRegistry } from "./image-registry.js";
import { OneMember } from "./one-member.js";

const one = OneMember.forThisFile();
const registry = new ImageRegistry();
const SERVES = { Cmd: ["sh", "-c", "echo version $VERSION; exec sleep 1000"] };
const RUNNING = "active (running)";
let busybox: string;

const unit = (tag: string, lines = "") =>
  `[Container]\nImage=${registry.reference(tag)}\nNetwork=none\n${lines}\n`;

function file(name: string, content: string): string {
  const path = join(one.directory, name);
  writeFileSync(path, content);
  return path;
}

/** Runs a command that must succeed, and returns its output. */
async function flotilla(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await one.flotilla(...args);
  expect(code, `${args.join(" ")}: ${stderr}`).toBe(0);
  return stdout + stderr;
}

const stateOf = async (name: string) =>
  (await one.member.api.states()).find((state) => state.name === name);

describe.skipIf(!containers)("a .container file", () => {
  beforeAll(async () => {
    await registry.listen();
    busybox = busyboxRoot(one.directory);
    registry.add("busybox:1", [busybox], SERVES);
  });
  afterAll(() => registry.close());

  it("starts, scales, and keeps its digest until a deploy finds that the tag has moved", async () => {
    const first = registry.add("web:live", [busybox], { ...SERVES, Env: ["VERSION=1"] });
    const text = unit("web:live", "Environment=INSTANCE=%i");
    const path = file("web@.container", text);
    onTestFinished(async () => {
      for (const name of ["web@1", "web@2", "web@"]) await one.destroyed(`${name}.service`);
    });
    expect(await flotilla("start", path)).toContain("Unit web@1.service launched");
    await one.untilWritten("web@1.service", "version 1");

    const second = registry.add("web:live", [busybox], { ...SERVES, Env: ["VERSION=2"] });
    await flotilla("scale", path, "2");
    expect((await one.untilSub("web@2.service", RUNNING)).imageDigest).toBe(first);
    const [submitted, printed, entered] = await Promise.all([
      flotilla("submit", path),
      flotilla("cat", "web@.container"),
      flotilla(
        "exec",
        "web@2.container",
        "--",
        "sh",
        "-c",
        "echo $INSTANCE $(hostname); ls /usr || :",
      ),
    ]);
    expect(submitted).not.toContain("differs");
    expect(printed).toBe(text);
    expect(entered).toMatch(/^2 web-2\n.*No such file/);

    await flotilla("deploy", "--healthy=10ms", "--at-once=2", path);
    await one.untilWritten("web@1.service", "version 2");
    expect(await flotilla("status", "web@2.container")).toContain(`Image: ${second}`);
  });

  it("shows a pull in start and list-units, and can be stopped during it", async () => {
    const layer = mkdtempSync(join(one.directory, "layer-"));
    writeFileSync(join(layer, "big"), randomBytes(4 << 20));
    let resume = () => {};
    registry.add("slow:1", [busybox, layer], SERVES, new Promise((resolve) => (resume = resolve)));
    await one.launch("slow.service", unit("slow:1", "[Service]\nTimeoutStartSec=10min"));
    await waitFor("progress", async () =>
      /%$/.test((await stateOf("slow.service"))?.progress ?? ""),
    );
    expect(await flotilla("list-units")).toMatch(/activating\s+preparing \(pulling .*slow:1/);
    await flotilla("stop", "slow.container");
    await one.untilSub("slow.service", "inactive (dead)");

    const env = { ...process.env, FLOTILLA_ENDPOINT: one.member.socket };
    const start = spawn(process.execPath, [FLOTILLA, "start", "slow.container"], { env });
    onTestFinished(() => void start.kill());
    const exited = once(start, "exit");
    let said = "";
    start.stderr.on("data", (chunk) => (said += chunk));
    // On a stalled machine, `start` may return before the unit has begun to prepare.
    await waitFor("start to show the pull", () => /pulling/.test(said) || start.exitCode !== null);
    resume();
    expect((await exited)[0], said).toBe(0);
    await one.untilSub("slow.service", RUNNING);
  });

  it("has six namespaces and the unit's limits, and is adopted by a restarted daemon", async () => {
    await one.launch("kept.service", unit("busybox:1", "PidsLimit=20\n[Service]\nCPUQuota=50%"));
    const { mainPid } = await one.untilSub("kept.service", RUNNING);
    const shared = ["pid", "net", "mnt", "ipc", "user", "uts"].filter(
      (kind) =>
        readlinkSync(`/proc/${mainPid}/ns/${kind}`) === readlinkSync(`/proc/self/ns/${kind}`),
    );
    expect(shared).toEqual([]);
    const burn = "i=0; while [ $i -lt 150000 ]; do i=$((i+1)); done; echo kept > /file";
    const began = performance.now();
    const before = (await one.untilSub("kept.service", RUNNING)).cpuUsec ?? 0;
    await flotilla("exec", "kept", "--", "sh", "-c", burn);
    const usedMs = (((await one.untilSub("kept.service", RUNNING)).cpuUsec ?? 0) - before) / 1_000;
    expect(usedMs).toBeGreaterThan(50);
    // The quota is granted for each 100 ms.
    expect(usedMs).toBeLessThan((performance.now() - began) / 2 + 100);

    one.member.process.signal("SIGUSR2");
    await one.member.process.exited;
    one.member.start();
    await one.member.ready();
    expect((await one.untilSub("kept.service", RUNNING)).mainPid).toBe(mainPid);
    expect(await flotilla("exec", "kept", "--", "cat", "/file")).toBe("kept\n");

    await flotilla("restart", "kept.container");
    await one.until("kept.service", "restarted", (now) => ![0, mainPid].includes(now.mainPid));
    expect(isAlive(mainPid)).toBe(false);
    expect((await one.flotilla("exec", "kept", "--", "cat", "/file")).stderr).toContain("No such");
  });

  it("is probed in the container by its image's check, or by [X-Health]", async () => {
    const Healthcheck = { Test: ["CMD", "cat", "/state/ok"], Interval: 1e8, Retries: 1 };
    registry.add("checked:1", [busybox], { ...SERVES, Healthcheck });
    const state = join(one.directory, "state");
    mkdirSync(state);
    writeFileSync(join(state, "ok"), "");
    const volume = `Volume=${state}:/state`;
    await one.launch("image.service", unit("checked:1", volume));
    const own = "[X-Health]\nExec=sh -c 'test ! -d /usr'\nInterval=200ms\nTimeout=1min";
    await one.launch("own.service", unit("checked:1", own));
    const until = (name: string, health: string) =>
      waitFor(`${name} to be ${health}`, async () => (await stateOf(name))?.health === health);
    await until("image.service", "healthy");
    await until("own.service", "healthy");
    const { mainPid } = await one.untilSub("image.service", RUNNING);
    rmSync(join(state, "ok"));
    await until("image.service", "unhealthy");
    writeFileSync(join(state, "ok"), "");
    await until("image.service", "healthy");
    expect(isAlive(mainPid)).toBe(true);
  });

  it("lets the health check of any user open its output by name", async () => {
    const Test = ["CMD-SHELL", "echo one >/dev/stdout && echo two >/dev/stderr && exit 7"];
    const Healthcheck = { Test, Interval: 1e8, Retries: 1 };
    registry.add("talking:1", [busybox], { ...SERVES, User: "1234", Healthcheck });
    await one.launch("talking.service", unit("talking:1"));
    const journal = await untilLogged(one.member.api, "talking", /failed: /);
    const reason = journal.split("\n").find((line) => line.includes("failed: "));
    expect(reason).toMatch(/\b7\b.*: one two/);
    await flotilla("destroy", "talking");
  });

  it("runs as a batch job and reports its exit code", async () => {
    const lines = "Exec=sh -c 'echo working; exit 3'\n[Service]\nType=oneshot";
    await one.launch("job.service", unit("busybox:1", lines));
    expect(await one.untilSub("job.service", "failed (failed)")).toMatchObject({ exitCode: 3 });
    await one.untilWritten("job.service", "working");
  });

  it("is refused at submit with the key, the line and a hint", async () => {
    const refusal = async (name: string, content: string) => {
      const { code, stderr } = await one.flotilla("submit", file(name, content));
      expect(code).toBe(1);
      return stderr;
    };
    const [port, start, bare] = await Promise.all([
      refusal("port.container", unit("busybox:1", "PublishPort=80:80")),
      refusal("start.container", unit("busybox:1", "[Service]\nExecStart=/bin/true")),
      refusal("bare.container", "[Service]\nExecStart=/bin/true\n"),
    ]);
    expect(port).toMatch(/:4:1.*PublishPort= cannot be used with Network=/s);
    expect(start).toMatch(/:5:1.*ExecStart= cannot be used with \[Container\]/s);
    expect(bare).toContain("has no [Container] section");
  });
});
