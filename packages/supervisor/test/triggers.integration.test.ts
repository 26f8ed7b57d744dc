import { uptime } from "node:os";
import { describe, expect, it } from "vitest";
import { FakeClock } from "./support/fake-clock.js";
import { startHarness, temporaryDirectory } from "./support/harness.js";

const MINUTE = 60_000;
const TICK = "[Service]\nType=oneshot\nExecStart=/bin/echo tick\n";

describe("timers", () => {
  it("start their unit when it is time, and again after it has rested", async () => {
    const { supervisor, reached, states, output } = await startHarness();
    await supervisor.load("t.service", TICK);
    await supervisor.load("t.timer", "[Timer]\nOnActiveSec=50ms\nOnUnitInactiveSec=50ms\n");
    expect(await supervisor.start("t.timer")).toBe("done");
    await expect.poll(async () => (await output("t.service")).length).toBeGreaterThan(2);
    expect(await supervisor.stop("t.timer")).toBe("done");
    await reached("t.timer", ({ sub }) => sub === "dead");
    expect(states("t.timer").slice(0, 3)).toEqual(["waiting", "running", "waiting"]);
  });

  it("elapse once where nothing comes again; a missing unit fails them", async () => {
    const { supervisor, reached } = await startHarness();
    await supervisor.load("t.timer", "[Timer]\nOnActiveSec=20ms\n");
    expect(await supervisor.start("t.timer")).toBe("failed");
    await supervisor.load("t.service", TICK);
    expect(await supervisor.start("t.timer")).toBe("done");
    await reached("t.timer", ({ sub }) => sub === "elapsed");
    expect((await supervisor.status("t.timer"))?.active).toBe("active");
  });

  it("Persistent= remembers over supervisors; RandomizedDelaySec= takes the chance it is given", async () => {
    const directory = await temporaryDirectory();
    const hour = 3_600_000;
    let now = Date.UTC(2026, 0, 1, 0, 30);
    const clock = { now: () => now, steady: () => now, setTimer: () => () => {} };
    const text = "[Timer]\nOnCalendar=*:00 UTC\nPersistent=yes\nRandomizedDelaySec=10min\n";
    const next = async (): Promise<number> => {
      const { supervisor } = await startHarness({ directory, clock, random: () => 0.5 });
      await supervisor.load("t.service", TICK);
      await supervisor.load("t.timer", text);
      await supervisor.start("t.timer");
      const at = (await supervisor.status("t.timer"))?.nextTriggerAt ?? 0;
      await supervisor.detach();
      return at;
    };
    expect(await next()).toBe(Date.UTC(2026, 0, 1, 1) + 300_000);
    now += 5 * hour;
    // A missed run is due as soon as the supervisor starts.
    expect(await next()).toBe(now + 300_000);
  });

  it("FixedRandomDelay= delays a timer by the same each time, and others by something else", async () => {
    const clock = new FakeClock(Date.UTC(2026, 0, 1, 0, 30));
    const { supervisor } = await startHarness({ clock });
    const next = async (name: string): Promise<number | undefined> => {
      await supervisor.load(`${name}.service`, TICK);
      const delay = "RandomizedDelaySec=10min\nFixedRandomDelay=yes\n";
      await supervisor.load(`${name}.timer`, `[Timer]\nOnCalendar=hourly\n${delay}`);
      await supervisor.restart(`${name}.timer`);
      return (await supervisor.status(`${name}.timer`))?.nextTriggerAt;
    };
    const first = await next("a");
    expect(await next("a")).toBe(first);
    expect(await next("b")).not.toBe(first);
  });

  it("OnCalendar= follows a clock that is set back, and elapses once", async () => {
    const clock = new FakeClock(Date.UTC(2026, 0, 1, 0, 30));
    const { supervisor, states, reached } = await startHarness({ clock });
    await supervisor.load("t.service", TICK);
    await supervisor.load("t.timer", "[Timer]\nOnCalendar=*:00 UTC\n");
    await supervisor.start("t.timer");
    clock.set(Date.UTC(2026, 0, 1, 0, 10));
    clock.pass(49 * MINUTE);
    expect(states("t.timer")).toEqual(["waiting"]);
    clock.pass(2 * MINUTE);
    await reached("t.service", ({ sub }) => sub === "dead");
    await expect.poll(() => states("t.timer")).toEqual(["waiting", "running", "waiting"]);
    expect((await supervisor.status("t.timer"))?.nextTriggerAt).toBe(Date.UTC(2026, 0, 1, 2));
  });

  it("OnCalendar= elapses soon after the clock jumps past it; monotonic timers keep waiting", async () => {
    const clock = new FakeClock(Date.UTC(2026, 0, 1, 0, 30));
    const { supervisor, states } = await startHarness({ clock });
    await supervisor.load("t.service", TICK);
    await supervisor.load("t.timer", "[Timer]\nOnCalendar=*:00 UTC\n");
    await supervisor.load("s.timer", "[Timer]\nOnActiveSec=1h\nUnit=t.service\n");
    await supervisor.start("t.timer");
    await supervisor.start("s.timer");
    clock.set(Date.UTC(2026, 0, 1, 7, 30));
    clock.pass(2_000);
    expect(states("t.timer")).toEqual(["waiting", "running"]);
    expect(states("s.timer")).toEqual(["waiting"]);
    const next = (await supervisor.status("s.timer"))?.nextTriggerAt;
    expect(next).toBe(Date.UTC(2026, 0, 1, 8, 30));
  });

  it("OnBootSec= elapses once, however soon its service is over", async () => {
    const clock = new FakeClock(Date.UTC(2026, 0, 1));
    const { supervisor, states } = await startHarness({ clock });
    await supervisor.load("t.service", TICK);
    await supervisor.load("t.timer", `[Timer]\nOnBootSec=${Math.ceil(uptime()) + 60}\n`);
    await supervisor.start("t.timer");
    clock.pass(2 * MINUTE);
    await expect.poll(() => states("t.timer")).toEqual(["waiting", "running", "elapsed"]);
  });

  it("OnClockChange= elapses when the clock is set", async () => {
    const clock = new FakeClock(Date.UTC(2026, 0, 1));
    const { supervisor, states, notes } = await startHarness({ clock });
    await supervisor.load("t.service", TICK);
    await supervisor.load("t.timer", "[Timer]\nOnClockChange=yes\nWakeSystem=yes\n");
    await supervisor.start("t.timer");
    clock.pass(MINUTE);
    expect(states("t.timer")).toEqual(["waiting"]);
    clock.set(clock.now() - 1_000);
    clock.pass(2_000);
    expect(states("t.timer")).toEqual(["waiting", "running"]);
    expect((await notes("t.timer")).join()).toContain(
      "Not enforced by this supervisor: WakeSystem.",
    );
  });
});

describe("conditions", () => {
  it("skip a start quietly, assertions fail it, and dependents see the difference", async () => {
    const { supervisor, notes } = await startHarness();
    const service = (unit: string): string =>
      `[Unit]\n${unit}\n[Service]\nExecStart=/bin/sleep 60\n`;
    await supervisor.load("c.service", service("ConditionPathExists=/absent"));
    await supervisor.load("a.service", service("AssertPathExists=/absent"));
    await supervisor.load("wants-c.service", service("Requires=c.service\nAfter=c.service"));
    await supervisor.load("wants-a.service", service("Requires=a.service\nAfter=a.service"));
    expect(await supervisor.start("c.service")).toBe("done");
    expect((await supervisor.status("c.service"))?.active).toBe("inactive");
    expect((await notes("c.service")).join()).toContain("ConditionPathExists=/absent");
    expect(await supervisor.start("a.service")).toBe("assert");
    expect(await supervisor.start("wants-c.service")).toBe("done");
    expect(await supervisor.start("wants-a.service")).toBe("dependency");
  });
});

describe("units that start and stop with other units", () => {
  it("StopWhenUnneeded=, PropagatesStopTo=, RefuseManualStart=", async () => {
    const { supervisor, reached } = await startHarness();
    const service = (unit: string): string =>
      `[Unit]\n${unit}\n[Service]\nExecStart=/bin/sleep 60\n`;
    await supervisor.load("u.service", service("StopWhenUnneeded=yes\nRefuseManualStart=yes"));
    await supervisor.load("p.service", service(""));
    await supervisor.load("a.service", service("Requires=u.service\nPropagatesStopTo=p.service"));
    await expect(supervisor.start("u.service")).rejects.toMatchObject({ code: "refused" });
    await supervisor.start("p.service");
    await supervisor.start("a.service");
    expect((await supervisor.status("u.service"))?.active).toBe("active");
    await supervisor.stop("a.service");
    await reached("p.service", ({ sub }) => sub === "dead");
    await reached("u.service", ({ sub }) => sub === "dead");
  });
});
