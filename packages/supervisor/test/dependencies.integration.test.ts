import { isAlive } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { SupervisorError } from "../src/index.js";
import { type Harness, startHarness } from "./support/harness.js";
import { ProcessRuntime } from "./support/process-runtime.js";

const SLEEP = "[Service]\nExecStart=/bin/sleep 60\n";
const ONESHOT = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'sleep 0.05'\n";
const FALSE = "[Service]\nType=oneshot\nExecStart=/bin/false\n";

/** Loads units: name without suffix → [Unit] lines and the rest of the file. */
async function withUnits(units: Record<string, readonly [string, string?]>): Promise<Harness> {
  const harness = await startHarness();
  for (const [name, [unit, rest]] of Object.entries(units)) {
    const full = name.includes(".") ? name : `${name}.service`;
    await harness.supervisor.load(full, `[Unit]\n${unit}\n${rest ?? SLEEP}`);
  }
  return harness;
}

/** The changes as "unit:sub", in order. */
const transitions = ({ changes }: Harness): string[] =>
  changes.map(({ name, sub }) => `${name.split(".")[0]}:${sub}`);

const active = (harness: Harness): string[] =>
  harness.supervisor
    .list()
    .filter((status) => status.active === "active")
    .map(({ name }) => name.split(".")[0]!);

describe("starting", () => {
  const MIGRATION = {
    app: ["Requires=job.service\nAfter=job.service"],
    job: ["Requires=db.service\nAfter=db.service", FALSE],
    db: ["", ONESHOT],
  } as const;

  it("runs nothing for a skipped unit, but waits for its dependencies", async () => {
    const harness = await withUnits(MIGRATION);
    expect(await harness.supervisor.start("app.service", { skip: ["job.service"] })).toBe("done");
    expect(transitions(harness)).toEqual(["db:start", "db:exited", "app:running"]);
  });

  it.each([
    ["earlier", [[], ["job.service"]]],
    ["later", [["job.service"], []]],
  ])("runs a skipped unit if the %s of two requests needs it", async (_when, skips) => {
    const { supervisor } = await withUnits(MIGRATION);
    const starts = skips.map((skip) => supervisor.start("app.service", { skip }));
    expect(await Promise.all(starts)).toEqual(["dependency", "dependency"]);
  });

  it("starts required and wanted units in order, and stops them in reverse", async () => {
    const harness = await withUnits({
      a: ["Requires=b.service\nAfter=b.service\nWants=c.service absent.service\nAfter=c.service"],
      b: ["After=c.service", ONESHOT],
      c: ["", ONESHOT],
    });
    expect(await harness.supervisor.start("a.service")).toBe("done");
    expect(transitions(harness)).toEqual([
      "c:start",
      "c:exited",
      "b:start",
      "b:exited",
      "a:running",
    ]);
    harness.changes.length = 0;
    await harness.supervisor.shutdown();
    expect(transitions(harness)).toEqual(["a:stop-sigterm", "a:dead", "b:dead", "c:dead"]);
  });

  it("stops those around an ordering cycle in order", async () => {
    const harness = await withUnits({
      a: ["After=b.service d.service"],
      b: ["After=c.service"],
      c: ["After=a.service"],
      d: [""],
    });
    for (const unit of ["a", "b", "c", "d"]) await harness.supervisor.start(`${unit}.service`);
    harness.changes.length = 0;
    await harness.supervisor.shutdown();
    const reported = transitions(harness);
    expect(reported.indexOf("d:stop-sigterm")).toBeGreaterThan(reported.indexOf("a:dead"));
  });

  it("fails if a required unit fails, but not if a wanted unit does", async () => {
    const harness = await withUnits({
      a: ["Requires=bad.service\nAfter=bad.service"],
      b: ["Wants=bad.service\nAfter=bad.service"],
      bad: ["", FALSE],
    });
    expect(await harness.supervisor.start("a.service")).toBe("dependency");
    expect(await harness.supervisor.status("a.service")).toMatchObject({ active: "inactive" });
    expect(await harness.notes("a.service")).toContain("Dependency failed: bad.service (failed).");
    expect(await harness.supervisor.start("b.service")).toBe("done");
  });

  it("reports which required unit is not loaded", async () => {
    const harness = await withUnits({ a: ["Requires=absent.service"] });
    expect(await harness.supervisor.start("a.service")).toBe("missing");
    expect((await harness.notes("a.service")).join()).toContain(
      "a.service requires absent.service, which is not loaded on this machine",
    );
  });

  it("takes the well-known targets and the units of `activeUnits` for granted", async () => {
    const harness = await startHarness({ activeUnits: ["docker.service"] });
    await harness.supervisor.load(
      "a.service",
      `[Unit]\nRequires=network-online.target docker.service\nAfter=network-online.target docker.service\n${SLEEP}`,
    );
    expect(await harness.supervisor.start("a.service")).toBe("done");
  });

  it("Requisite= needs the other unit to be active already", async () => {
    const harness = await withUnits({ a: ["Requisite=b.service\nAfter=b.service"], b: [""] });
    expect(await harness.supervisor.start("a.service")).toBe("dependency");
    await harness.supervisor.start("b.service");
    expect(await harness.supervisor.start("a.service")).toBe("done");
  });

  it("Conflicts= stops the other first, from either side", async () => {
    const harness = await withUnits({ a: ["Conflicts=b.service\nAfter=b.service"], b: [""] });
    await harness.supervisor.start("b.service");
    await harness.supervisor.start("a.service");
    expect(transitions(harness)).toEqual(["b:running", "b:stop-sigterm", "b:dead", "a:running"]);
    await harness.supervisor.start("b.service");
    await harness.reached("a.service", ({ sub }) => sub === "dead");
    expect(active(harness)).toEqual(["b"]);
  });

  it("refuses an ordering cycle and shows it", async () => {
    const harness = await withUnits({
      a: ["Requires=b.service\nAfter=b.service"],
      b: ["After=a.service"],
    });
    const refused = harness.supervisor.start("a.service");
    await expect(refused).rejects.toThrow("a.service → b.service → a.service");
    await expect(refused).rejects.toSatisfy(
      (error) => SupervisorError.is(error) && error.code === "cycle",
    );
  });

  it("a target groups units", async () => {
    const harness = await withUnits({
      "app.target": ["Wants=a.service b.service", " "],
      a: ["PartOf=app.target", ONESHOT],
      b: ["PartOf=app.target"],
    });
    expect(await harness.supervisor.start("app.target")).toBe("done");
    expect(transitions(harness).at(-1)).toBe("app:active");
    expect(active(harness).sort()).toEqual(["a", "app", "b"]);
    await harness.supervisor.stop("app.target");
    await harness.reached("b.service", ({ sub }) => sub === "dead");
    expect(active(harness)).toEqual([]);
  });
});

describe("while they run", () => {
  it("an explicit stop takes those along that require it, a crash does not", async () => {
    const harness = await withUnits({ a: ["Requires=b.service\nAfter=b.service"], b: [""] });
    await harness.supervisor.start("a.service");
    process.kill((await harness.supervisor.status("b.service"))!.mainPid, "SIGKILL");
    await harness.reached("b.service", ({ sub }) => sub === "failed");
    expect(active(harness)).toEqual(["a"]);
    await harness.supervisor.start("b.service");
    harness.changes.length = 0;
    await harness.supervisor.stop("b.service");
    expect(transitions(harness)).toEqual(["a:stop-sigterm", "a:dead", "b:stop-sigterm", "b:dead"]);
  });

  it("BindsTo= also follows a crash", async () => {
    const harness = await withUnits({ a: ["BindsTo=b.service\nAfter=b.service"], b: [""] });
    await harness.supervisor.start("a.service");
    process.kill((await harness.supervisor.status("b.service"))!.mainPid, "SIGKILL");
    await harness.reached("a.service", ({ sub }) => sub === "dead");
    expect(active(harness)).toEqual([]);
  });

  it("restarting restarts those that require it or are part of it", async () => {
    const harness = await withUnits({
      a: ["Requires=c.service\nAfter=c.service"],
      b: ["PartOf=c.service\nAfter=c.service"],
      c: [""],
      d: ["PartOf=c.service"],
    });
    for (const unit of ["a", "b", "c"]) await harness.supervisor.start(`${unit}.service`);
    harness.changes.length = 0;
    expect(await harness.supervisor.restart("c.service")).toBe("done");
    await harness.reached("a.service", ({ sub }) => sub === "running");
    await harness.reached("b.service", ({ sub }) => sub === "running");
    const reported = transitions(harness);
    expect(reported.indexOf("c:stop-sigterm")).toBeGreaterThan(reported.indexOf("a:dead"));
    expect(reported.indexOf("c:stop-sigterm")).toBeGreaterThan(reported.indexOf("b:dead"));
    expect(reported.indexOf("a:running")).toBeGreaterThan(reported.indexOf("c:running"));
    expect(active(harness)).toEqual(["a", "b", "c"]);
  });

  it("OnFailure= and OnSuccess= start others", async () => {
    const harness = await withUnits({
      bad: ["OnFailure=help.service", FALSE],
      good: ["OnSuccess=next.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n"],
      help: [""],
      next: [""],
    });
    await harness.supervisor.start("bad.service");
    await harness.reached("help.service", ({ sub }) => sub === "running");
    await harness.supervisor.start("good.service");
    await harness.reached("next.service", ({ sub }) => sub === "running");
    expect(active(harness)).toEqual(["help", "next"]);
  });

  it("OnFailure= does not fire again for a restored failure", async () => {
    const harness = await withUnits({
      earlier: ["OnFailure=repeated.service", FALSE],
      bad: ["OnFailure=help.service", FALSE],
      repeated: [""],
      help: ["After=repeated.service"],
    });
    harness.supervisor.control("earlier.service")!.restoreExit({ code: 1, failed: true });
    await harness.reached("earlier.service", ({ sub }) => sub === "failed");

    await harness.supervisor.start("bad.service");
    await harness.reached("help.service", ({ sub }) => sub === "running");
    expect(active(harness)).toEqual(["help"]);
  });

  it("Upholds= starts again whatever ends", async () => {
    const harness = await withUnits({ a: ["Upholds=b.service"], b: [""] });
    await harness.supervisor.start("a.service");
    await harness.reached("b.service", ({ sub }) => sub === "running");
    harness.changes.length = 0;
    process.kill((await harness.supervisor.status("b.service"))!.mainPid, "SIGTERM");
    await harness.reached("b.service", ({ sub }) => sub === "running");
    await harness.supervisor.stop("a.service");
    harness.changes.length = 0;
    await harness.supervisor.stop("b.service");
    expect(transitions(harness)).toEqual(["b:stop-sigterm", "b:dead"]);
  });
});

describe("jobs", () => {
  it("of the same kind are one, a stop cancels a start", async () => {
    const harness = await withUnits({
      a: ["", "[Service]\nType=oneshot\nExecStart=/bin/sleep 60\n"],
    });
    const starts = [harness.supervisor.start("a.service"), harness.supervisor.start("a.service")];
    await harness.reached("a.service", ({ sub }) => sub === "start");
    expect(await harness.supervisor.stop("a.service")).toBe("done");
    expect(await Promise.all(starts)).toEqual(["canceled", "canceled"]);
  });

  it("a stop during sandbox creation cancels the start and stops the unit", async () => {
    const runtime = new ProcessRuntime();
    const created = new Promise<void>((resolve) => {
      runtime.create = (spec) => {
        resolve();
        return ProcessRuntime.prototype.create.call(runtime, spec);
      };
    });
    const { supervisor, states } = await startHarness({ runtime });
    await supervisor.load("a.service", SLEEP);
    const start = supervisor.start("a.service");
    await created;
    expect(await supervisor.stop("a.service")).toBe("done");
    expect(await start).toBe("canceled");
    expect(states("a.service")).toEqual(["running", "stop-sigterm", "dead"]);
  });

  it("start, stop and start again, all before the first process runs: it is up", async () => {
    const runtime = new ProcessRuntime();
    let create = (): void => {};
    const created = new Promise<void>((resolve) => {
      runtime.create = async (spec) => {
        resolve();
        await new Promise<void>((reported) => {
          create = reported;
        });
        runtime.create = ProcessRuntime.prototype.create;
        return ProcessRuntime.prototype.create.call(runtime, spec);
      };
    });
    const { supervisor, states } = await startHarness({ runtime });
    await supervisor.load("a.service", SLEEP);
    const before = [supervisor.start("a.service")];
    await created;
    before.push(supervisor.stop("a.service"));
    await new Promise(setImmediate);
    const start = supervisor.start("a.service");
    await new Promise(setImmediate);
    create();
    expect(await start).toBe("done");
    expect(await Promise.all(before)).toEqual(["canceled", "canceled"]);
    expect(states("a.service")).toEqual(["running", "stop-sigterm", "dead", "running"]);
  });

  it("a start during a stop waits for its end", async () => {
    const harness = await withUnits({ a: ["", `${SLEEP}ExecStop=/bin/sleep 0.1\n`] });
    await harness.supervisor.start("a.service");
    const stop = harness.supervisor.stop("a.service");
    await harness.reached("a.service", ({ sub }) => sub === "stop");
    expect(await harness.supervisor.start("a.service")).toBe("done");
    expect(await stop).toBe("canceled");
    expect(transitions(harness)).toEqual([
      "a:running",
      "a:stop",
      "a:stop-sigterm",
      "a:dead",
      "a:running",
    ]);
  });

  it("a start during a stop of which nothing is to be seen yet waits for its end, too", async () => {
    const harness = await withUnits({ a: [""] });
    await harness.supervisor.start("a.service");
    const sandbox = harness.runtime.sandbox("a.service");
    const { signalAll } = sandbox;
    const stopping = new Promise<void>((resolve) => {
      sandbox.signalAll = async (signal) => {
        resolve();
        await new Promise(setImmediate);
        await signalAll.call(sandbox, signal);
      };
    });
    const stop = harness.supervisor.stop("a.service");
    await stopping;
    expect(await harness.supervisor.start("a.service")).toBe("done");
    expect(await stop).toBe("canceled");
    expect(transitions(harness)).toEqual(["a:running", "a:stop-sigterm", "a:dead", "a:running"]);
  });

  it("an abort gives up waiting, not the job", async () => {
    const harness = await withUnits({ a: ["", ONESHOT] });
    const abort = new AbortController();
    const start = harness.supervisor.start("a.service", { signal: abort.signal });
    abort.abort(new Error("enough"));
    await expect(start).rejects.toThrow("enough");
    await harness.reached("a.service", ({ sub }) => sub === "exited");
  });
});

it("Restart= still works after a required unit leaves activeUnits", async () => {
  const elsewhere = new Set(["b.service"]);
  const { supervisor, states } = await startHarness({ activeUnits: elsewhere });
  const policy = "Restart=always\nRestartSec=10ms\n";
  await supervisor.load("a.service", `[Unit]\nRequires=b.service\n${SLEEP}${policy}`);
  expect(await supervisor.start("a.service")).toBe("done");
  elsewhere.delete("b.service");
  process.kill((await supervisor.status("a.service"))!.mainPid, "SIGKILL");
  const starts = (): number => states("a.service").filter((sub) => sub === "running").length;
  await expect.poll(starts).toBe(2);
});

describe("loading", () => {
  it("reports the error and refuses to start the unit", async () => {
    const { supervisor } = await startHarness();
    await expect(supervisor.start("absent.service")).rejects.toMatchObject({ code: "not-found" });
    await expect(supervisor.load("../x.service", SLEEP)).rejects.toMatchObject({
      code: "invalid-name",
    });
    const endless = `[Service]\n#${"x".repeat(1 << 20)}`;
    await expect(supervisor.load("x.service", endless)).rejects.toMatchObject({
      code: "bad-setting",
    });
    const bad = await supervisor.load("bad.service", "[Service]\nType=simple\n");
    expect(bad).toMatchObject({ load: "bad-setting", active: "inactive" });
    expect(bad.diagnostics.length).toBeGreaterThan(0);
    await expect(supervisor.start("bad.service")).rejects.toMatchObject({ code: "bad-setting" });
    await supervisor.load("d.service", "[Service]\nRootImage=/x.raw\nExecStart=/bin/true\n");
    await expect(supervisor.start("d.service")).rejects.toMatchObject({ code: "unsupported" });
    expect(await supervisor.load("m.service", "")).toMatchObject({ load: "masked" });
    await expect(supervisor.start("m.service")).rejects.toMatchObject({ code: "bad-setting" });
  });

  it("unload stops the unit, forgets it, and keeps its journal", async () => {
    const harness = await withUnits({
      a: ["", "[Service]\nExecStart=/bin/sh -c 'echo hello; exec sleep 60'\n"],
    });
    const { supervisor } = harness;
    await supervisor.start("a.service");
    // Started means forked: the shell may not have come to its first line yet.
    await expect.poll(() => harness.output("a.service")).toEqual(["hello"]);
    const { mainPid } = (await supervisor.status("a.service"))!;
    await supervisor.unload("a.service");
    expect(isAlive(mainPid)).toBe(false);
    expect(await supervisor.status("a.service")).toBeUndefined();
    expect(supervisor.list()).toEqual([]);
    expect(await harness.output("a.service")).toEqual(["hello"]);
    await supervisor.unload("a.service");
  });

  it("unload lets the unit stop in good order, also when another one starts it meanwhile", async () => {
    const script = "trap 'sleep 0.3; echo bye; exit' TERM; echo up; while :; do sleep 0.05; done";
    const harness = await withUnits({
      db: ["", `[Service]\nExecStart=/bin/sh -c "${script}"\n`],
      app: ["Wants=db.service"],
    });
    const { supervisor, reached } = harness;
    await supervisor.start("db.service");
    await expect.poll(() => harness.output("db.service")).toEqual(["up"]);
    const unloaded = supervisor.unload("db.service");
    await reached("db.service", ({ sub }) => sub === "stop-sigterm");
    expect(await supervisor.start("app.service")).toBe("done");
    await unloaded;
    expect(await harness.output("db.service")).toContain("bye");
    expect(active(harness)).toEqual(["app"]);
  });

  it("a shutdown starts nothing that still waited for its turn", async () => {
    const harness = await withUnits({
      slow: ["", "[Service]\nExecStart=/bin/sleep 60\nExecStop=/bin/sleep 0.5\n"],
      db: ["", "[Service]\nType=oneshot\nExecStart=/bin/sleep 60\n"],
      app: ["Wants=db.service\nAfter=db.service"],
    });
    const { supervisor, reached } = harness;
    await supervisor.start("slow.service");
    const started = supervisor.start("app.service");
    await reached("db.service", ({ sub }) => sub === "start");
    await supervisor.shutdown();
    expect(await started).toBe("canceled");
    expect(transitions(harness).filter((change) => change.startsWith("app"))).toEqual([]);
  });

  it("expands specifiers", async () => {
    const harness = await startHarness({ specifiers: { H: "host1" } });
    await harness.supervisor.load(
      "web@7.service",
      "[Service]\nType=oneshot\nExecStart=/bin/echo %i on %H in %t\n",
    );
    await harness.supervisor.start("web@7.service");
    expect(await harness.output("web@7.service")).toEqual(["7 on host1 in /run"]);
  });
});
