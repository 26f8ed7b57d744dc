import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { LocalSupervisor } from "../../src/index.js";
import { connectSystemd } from "../../src/systemd/index.js";
import { collect } from "../support/harness.js";
import { NO_SYSTEMD, RealSystemd } from "./real-systemd.js";

if (NO_SYSTEMD) console.warn(`skipped: ${NO_SYSTEMD}`);

const A = "a.service";

describe.skipIf(NO_SYSTEMD)("systemd through this package's interface", () => {
  let systemd: RealSystemd | undefined;
  let root = "";

  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), "flotilla-backend-"));
    systemd = await RealSystemd.boot(root);
    // If a child logs before it joins its unit's cgroup, journald attributes that message and all
    // its later output to systemd.
    await systemd.inside("systemctl", "log-level", "info");
  }, 300_000);

  afterAll(async () => {
    await systemd?.stop();
    await rm(root, { recursive: true, force: true });
  }, 60_000);

  async function connect(): Promise<LocalSupervisor> {
    const supervisor = await connectSystemd({ root });
    onTestFinished(() => supervisor.shutdown());
    return supervisor;
  }

  it("units are loaded, started, watched, read and removed", { timeout: 180_000 }, async () => {
    const supervisor = await connect();
    const subs: string[] = [];
    supervisor.onChange(({ name, sub }) => name === A && subs.push(sub));
    const loaded = await supervisor.load(
      A,
      "[Service]\nExecStart=/bin/sh -c 'echo hi; exec sleep 60'\nBad=1\n",
    );
    expect(loaded).toMatchObject({ load: "loaded", active: "inactive", sub: "dead" });
    expect(loaded.diagnostics[0]).toMatchObject({ code: "unknown-key" });
    expect(await supervisor.start(A)).toBe("done");
    const running = await supervisor.status(A);
    expect(running).toMatchObject({
      active: "active",
      sub: "running",
      result: "success",
    });
    expect(running?.cpuUsec).toBeGreaterThan(0);
    expect(running?.mainPid).toBeGreaterThan(1);
    await expect
      .poll(async () => (await collect(supervisor.journal(A))).map(({ message }) => message), {
        timeout: 20_000,
      })
      .toContain("hi");
    for await (const { message } of supervisor.journal(A, { follow: true }))
      if (message === "hi") break;
    expect(await supervisor.stop(A)).toBe("done");
    await expect.poll(() => subs).toEqual(["running", "stop-sigterm", "dead"]);
    await supervisor.unload(A);
    expect(supervisor.list()).toEqual([]);
    await expect(supervisor.start(A)).rejects.toMatchObject({ code: "not-found" });
  });

  it("jobs end as ours do, and refusals have our codes", { timeout: 180_000 }, async () => {
    const supervisor = await connect();
    const oneshot = (line: string) => `[Service]\nType=oneshot\nExecStart=${line}\n`;
    await supervisor.load(A, oneshot("/bin/false"));
    await supervisor.load(
      "b.service",
      `[Unit]\nRequires=${A}\nAfter=${A}\n${oneshot("/bin/true")}`,
    );
    await supervisor.load("c.service", `[Unit]\nRequires=none.service\n${oneshot("/bin/true")}`);
    await supervisor.load("d.service", `[Unit]\nRefuseManualStart=yes\n${oneshot("/bin/true")}`);
    expect(await supervisor.start("b.service")).toBe("dependency");
    expect(await supervisor.status(A)).toMatchObject({ result: "exit-code", exitCode: 1 });
    supervisor.resetFailed(A);
    await expect.poll(async () => (await supervisor.status(A))?.active).toBe("inactive");
    expect(await supervisor.start("c.service")).toBe("missing");
    await expect(supervisor.start("d.service")).rejects.toMatchObject({ code: "refused" });
    await expect(supervisor.isolate(A)).rejects.toMatchObject({ code: "refused" });
  });

  it("neither overwrites nor removes a foreign unit file of the same name", {
    timeout: 180_000,
  }, async () => {
    const supervisor = await connect();
    const path = join(root, "run/systemd/system", A);
    onTestFinished(() => rm(path, { force: true }));
    const theirs = "[Service]\nExecStart=/bin/sleep 60\n";
    await writeFile(path, theirs);
    const loaded = supervisor.load(A, "[Service]\nExecStart=/bin/true\n");
    await expect(loaded).rejects.toMatchObject({ code: "conflict" });
    await rm(path);
    await supervisor.load(A, "[Service]\nExecStart=/bin/true\n");
    await rm(path);
    await writeFile(path, theirs);
    await supervisor.unload(A);
    expect(await readFile(path, "utf8")).toBe(theirs);
  });

  it("a unit that changes while it is read is known as it is", { timeout: 180_000 }, async () => {
    const supervisor = await connect();
    await supervisor.load(A, "[Service]\nType=oneshot\nExecStart=/bin/true\n");
    for (let round = 0; round < 20; round += 1) {
      let isOver = false;
      const started = supervisor.start(A).finally(() => {
        isOver = true;
      });
      const ask = async (): Promise<void> => {
        while (!isOver) await supervisor.status(A);
      };
      await Promise.all([started, ask(), ask(), ask()]);
      await expect.poll(() => supervisor.list()[0]?.sub).toBe("dead");
    }
  });

  it("another connection finds the units, which went on", { timeout: 180_000 }, async () => {
    const first = await connectSystemd({ root });
    await first.load(A, "[Service]\nExecStart=/bin/sleep 60\n");
    await first.start(A);
    const pid = (await first.status(A))?.mainPid;
    await first.detach();
    const second = await connect();
    expect(second.list()).toMatchObject([{ name: A, active: "active", mainPid: pid }]);
    expect(second.content(A)).toContain("sleep");
    await second.shutdown();
    const third = await connect();
    expect(third.list()).toEqual([]);
  });
});
