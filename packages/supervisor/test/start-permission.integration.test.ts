import { expect, it } from "vitest";
import { FakeClock } from "./support/fake-clock.js";
import { startHarness } from "./support/harness.js";

const SLEEP = "[Service]\nExecStart=/bin/sleep 60\n";

/** Units that may start, and the questions that wait for an answer. */
function owner() {
  const waiting = new Map<
    string,
    { readonly answer: (may: boolean) => void; signal: AbortSignal }
  >();
  const mayStart = (unit: string, signal: AbortSignal): boolean | Promise<boolean> => {
    if (unit === "free.service") return true;
    if (unit === "never.service") return false;
    return new Promise((answer) => waiting.set(unit, { answer, signal }));
  };
  return { waiting, mayStart };
}

it("delays a start triggered by another unit until mayStart allows it", async () => {
  const { waiting, mayStart } = owner();
  const { supervisor, states } = await startHarness({ mayStart });
  await supervisor.load("free.service", `[Unit]\nOnFailure=held.service\n${SLEEP}`);
  await supervisor.load("held.service", SLEEP);
  expect(await supervisor.start("free.service")).toBe("done");
  process.kill((await supervisor.status("free.service"))!.mainPid, "SIGABRT");
  await expect.poll(() => waiting.size).toBe(1);
  // Others come and go meanwhile, and ask for it, too: the question is the same.
  expect(await supervisor.start("free.service")).toBe("done");
  const started = supervisor.start("held.service");
  expect(states("held.service")).toEqual([]);
  waiting.get("held.service")?.answer(true);
  expect(await started).toBe("done");
  expect(states("held.service")).toEqual(["running"]);
});

it("leaves a unit as it is that may not start, and those that require it", async () => {
  const { supervisor, states, notes } = await startHarness({ mayStart: owner().mayStart });
  await supervisor.load("never.service", SLEEP);
  const needs = "Requires=never.service\nAfter=never.service";
  await supervisor.load("free.service", `[Unit]\n${needs}\n${SLEEP}`);
  expect(await supervisor.start("free.service")).toBe("dependency");
  expect(await supervisor.start("never.service")).toBe("refused");
  expect([states("never.service"), states("free.service")]).toEqual([[], []]);
  expect(await notes("never.service")).toContain("Start skipped: permission to start was denied.");
});

it("waits for a bounded time, and not for a job that is no more", async () => {
  const { waiting, mayStart } = owner();
  const clock = new FakeClock(0);
  const { supervisor } = await startHarness({ mayStart, clock });
  await supervisor.load("held.service", SLEEP);
  const late = supervisor.start("held.service");
  await expect.poll(() => waiting.size).toBe(1);
  clock.pass(30_000);
  expect(await late).toBe("refused");
  expect(waiting.get("held.service")?.signal.aborted).toBe(true);
  waiting.clear();
  const canceled = supervisor.start("held.service");
  await expect.poll(() => waiting.size).toBe(1);
  expect(await supervisor.stop("held.service")).toBe("done");
  expect(await canceled).toBe("canceled");
  expect(waiting.get("held.service")?.signal.aborted).toBe(true);
  waiting.get("held.service")?.answer(true);
  expect(await supervisor.status("held.service")).toMatchObject({ active: "inactive" });
});

it("calls mayStart for each start, and does not time out an answered call", async () => {
  const { waiting, mayStart } = owner();
  const clock = new FakeClock(0);
  const { supervisor, notes, reached } = await startHarness({ mayStart, clock });
  const never = "[Service]\nType=notify\nTimeoutStartSec=infinity\nExecStart=/bin/sleep 60\n";
  await supervisor.load("held.service", never);
  const started = supervisor.start("held.service");
  await expect.poll(() => waiting.size).toBe(1);
  waiting.get("held.service")?.answer(true);
  await reached("held.service", ({ sub }) => sub === "start");
  clock.pass(30_000);
  waiting.clear();
  const restarted = supervisor.restart("held.service");
  await expect.poll(() => waiting.size).toBe(1);
  expect((await notes("held.service")).filter((note) => note.includes("left"))).toEqual([]);
  waiting.get("held.service")?.answer(false);
  expect(await Promise.all([started, restarted])).toEqual(["refused", "refused"]);
});

it("retries mayStart for an automatic restart until the unit is stopped", async () => {
  const clock = new FakeClock(0);
  let may = true;
  let asked = 0;
  const mayStart = (): boolean => {
    asked += 1;
    return may;
  };
  const { supervisor } = await startHarness({ mayStart, clock });
  const isIn = (sub: string): Promise<void> =>
    expect.poll(() => supervisor.list()[0]?.sub, { timeout: 10_000 }).toBe(sub);
  await supervisor.load("a.service", `${SLEEP}Restart=always\nRestartSec=0\n`);
  expect(await supervisor.start("a.service")).toBe("done");
  const crash = async (): Promise<void> => {
    may = false;
    const before = asked;
    process.kill((await supervisor.status("a.service"))!.mainPid, "SIGKILL");
    await isIn("auto-restart");
    clock.pass(1);
    await expect.poll(() => asked).toBe(before + 1);
  };
  await crash();
  clock.pass(10_000);
  await expect.poll(() => asked).toBe(3);
  may = true;
  clock.pass(10_000);
  await isIn("running");
  await crash();
  expect(await supervisor.stop("a.service")).toBe("done");
  may = true;
  const before = asked;
  clock.pass(20_000);
  await new Promise((resolve) => setImmediate(resolve));
  expect(asked).toBe(before);
});

it.each(["a stop", "its start"])("announces a waiting automatic restart until %s", async (end) => {
  const { waiting, mayStart } = owner();
  const { supervisor, reached } = await startHarness({ mayStart });
  await supervisor.load("held.service", `${SLEEP}Restart=on-failure\nRestartSec=0\n`);
  const started = supervisor.start("held.service");
  await expect.poll(() => waiting.size).toBe(1);
  waiting.get("held.service").answer(true);
  await started;
  waiting.clear();

  const heard = [];
  supervisor.onChange(({ sub, willRestart = false }) => heard.push([sub, willRestart]));
  process.kill(supervisor.peek("held.service").mainPid, "SIGKILL");
  await expect.poll(() => waiting.size).toBe(1);
  expect(heard.at(-1)).toEqual(["dead", true]);
  expect(supervisor.peek("held.service")).toMatchObject({ active: "inactive", willRestart: true });

  if (end === "a stop") await supervisor.stop("held.service");
  else {
    waiting.get("held.service").answer(true);
    await reached("held.service", ({ sub, restarts }) => sub === "running" && restarts === 1);
  }
  expect(heard.at(-1)).toEqual([end === "a stop" ? "dead" : "running", false]);
});

it("takes an owner that fails for one that says no", async () => {
  const mayStart = (unit: string): Promise<boolean> => {
    if (unit === "a.service") throw new Error("no cluster");
    return Promise.reject(new Error("no leader"));
  };
  const { supervisor, notes } = await startHarness({ mayStart });
  for (const [unit, why] of [
    ["a.service", "no cluster"],
    ["b.service", "no leader"],
  ] as const) {
    await supervisor.load(unit, SLEEP);
    expect(await supervisor.start(unit)).toBe("refused");
    expect(await notes(unit)).toContain(`Start skipped: Error: ${why}.`);
  }
});
