import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { StartWaits } from "./start-waits.js";

const keys = registryKeys("/flotilla");
const FILES = {
  "first.service": "[Container]\nImage=localhost/app\n",
  "second.service":
    "[Container]\nImage=localhost/app\n[X-Flotilla]\nWaitFor=first.service healthy\n",
  "sidekick.service": "[Unit]\nBindsTo=first.service\n[Service]\nExecStart=/bin/announce\n",
};

/** After a boot, `name` depends on `first`, which is not healthy. Returns whether it waits at a time. */
function afterBoot({
  hasRun = true,
  cause = "deploy",
  first = "launched",
  hasQuorum = true,
  name = "second.service",
  newest = "",
  view = new ClusterView({ store: undefined, keys }),
  moreRecords = [],
  files = FILES,
}) {
  const records = Object.entries(files).flatMap(([name, content]) => [
    { key: keys.unit(name), value: { content, hash: name } },
    {
      key: keys.desired(name),
      value: {
        state: name === "first.service" ? first : "launched",
        run: "run",
        origin: { run: "run", cause },
      },
    },
    { key: keys.schedule(name), value: { machine: "m", reason: "" } },
  ]);
  const revisionOf = (key) => (key === keys.desired(newest) ? 2 : 1);
  view.showSaved(
    [...records, ...moreRecords].map((one) => ({
      createRevision: 1,
      modRevision: revisionOf(one.key),
      ...one,
    })),
  );
  vi.spyOn(view, "isSaved", "get").mockReturnValue(!hasQuorum);
  const now = vi.spyOn(performance, "now").mockReturnValue(1_000_000);
  onTestFinished(() => now.mockRestore());
  const waits = new StartWaits(
    {
      view,
      models: new UnitModels(),
      machineId: "m",
      ttlSeconds: 3,
      graceSeconds: 120,
      runs: { hasStarted: () => hasRun },
      supervisor: { peek: () => ({ willRestart: true }) },
      log: pino({ level: "silent" }),
    },
    new Map(),
    undefined,
  );
  waits.noteRegistration();
  waits.awaitable = ["first.service"];
  const targets = new Map([[name, { content: files[name], hash: name, launch: "launch" }]]);
  targets.set("first.service", { content: files["first.service"], hash: "first.service" });
  const waitsAt = (seconds: number): boolean => {
    now.mockReturnValue(1_000_000 + seconds * 1_000);
    return waits.awaitsOthers(name, { loaded: {} }, targets);
  };
  const holdsRestartAt = (seconds: number): boolean => {
    now.mockReturnValue(1_000_000 + seconds * 1_000);
    return waits.holdsRestart(name);
  };
  return Object.assign(waitsAt, { holdsRestartAt });
}

it.for([true, false])(
  "gives a dependency without a live machine the restart grace (quorum: %s)",
  (hasQuorum) => {
    expect([0, 119, 120].map(afterBoot({ hasQuorum }))).toEqual([true, true, false]);
  },
);

/** Returns the record of a state of `first`, whose process runs. */
function stateOfFirst(fields: object, unit = "first.service") {
  const running = { load: "loaded", active: "active", sub: "running", mainPid: 1, restarts: 0 };
  const value = { ...running, hash: unit, launched: true, changedAt: 0, ...fields };
  return { key: keys.state(unit, "writer"), value };
}

const STARTING = { readiness: "starting" };
const ALWAYS = "[Service]\nRestart=always\n";

/** Returns the files, with these lines in the section [Container] of `first` and `second`. */
function filesWith(first: string, second: string, condition = "healthy") {
  return {
    ...FILES,
    "first.service": `[Container]\n${first}\n`,
    "second.service": `[Container]\n${second}\n[X-Flotilla]\nWaitFor=first.service ${condition}\n`,
  };
}

it.for([true, false])(
  "waits up to ten minutes for a dependency that is starting (quorum: %s)",
  (hasQuorum) => {
    const waitsAt = afterBoot({ hasQuorum, moreRecords: [stateOfFirst(STARTING)] });
    expect([0, 599, 600].map(waitsAt)).toEqual([true, true, false]);
  },
);

it.for([{ readiness: "failed" }, { ...STARTING, restarts: 1 }])(
  "waits for a failing dependency only if it has no restart policy: %j",
  (fields) => {
    const moreRecords = [stateOfFirst(fields)];
    expect([0, 119, 120].map(afterBoot({ moreRecords }))).toEqual([true, true, false]);

    const files = filesWith("Image=db", `Image=web\n${ALWAYS}`);
    expect(afterBoot({ moreRecords, files })(0)).toBe(false);
  },
);

it.for([
  ["deploy", true, ALWAYS, false],
  ["deploy", true, "", true],
  ["deploy", false, ALWAYS, true],
  ["resume", false, ALWAYS, false],
  ["direct", false, "", false],
])("with the cause %s (started before: %s) and %j, waits for health: %s", (row) => {
  const [cause, hasRun, policy, waits] = row;
  const files = filesWith("Image=db", `Image=web\n${policy}`);
  expect(afterBoot({ files, cause, hasRun, moreRecords: [stateOfFirst(STARTING)] })(0)).toBe(waits);
});

it.for([
  ["starting", [true, false]],
  ["failed", [false, false]],
])("holds the restart after an early start while the dependency is %s: %j", ([readiness, held]) => {
  const files = filesWith("Image=db", `Image=web\n${ALWAYS}`);
  const waitsAt = afterBoot({ files, moreRecords: [stateOfFirst({ readiness })] });
  expect([waitsAt.holdsRestartAt(0), waitsAt(0)]).toEqual([false, false]);
  expect([119, 120].map(waitsAt.holdsRestartAt)).toEqual(held);
});

it("starts a member only after its peer has started", () => {
  const files = filesWith("Image=db", `Image=db\n${ALWAYS}`);
  const loaded = stateOfFirst({ launched: false, active: "inactive", sub: "dead", mainPid: 0 });
  expect(afterBoot({ files, moreRecords: [loaded] })(0)).toBe(true);
});

it("gives a job that runs again only the restart grace", () => {
  const files = filesWith("Image=job", "Image=web", "completed");
  const waitsAt = afterBoot({ files, moreRecords: [stateOfFirst(STARTING)] });
  expect([0, 119, 120].map(waitsAt)).toEqual([true, true, false]);
});

it.for([
  ["starting", true],
  ["failed", false],
])("waits beyond the grace for a first start behind a %s unit: %s", ([readiness, waits]) => {
  const files = {
    ...filesWith("Image=api\n[X-Flotilla]\nWaitFor=db.service healthy", "Image=web"),
    "db.service": "[Container]\nImage=db\n",
  };
  const loaded = stateOfFirst({ launched: false, active: "inactive" });
  const moreRecords = [loaded, stateOfFirst({ readiness }, "db.service")];
  expect([0, 120].map(afterBoot({ files, moreRecords }))).toEqual([true, waits]);
});

it("starts it at once if its dependency is stopped", () => {
  expect(afterBoot({ first: "loaded" })(0)).toBe(false);
});

it("holds the first start of a container without a limit", () => {
  expect([0, 3_600].map(afterBoot({ hasRun: false }))).toEqual([true, true]);
});

it("holds a sidekick whose service was stopped after its launch, because it would start that", () => {
  const waits = (newest) => afterBoot({ name: "sidekick.service", first: "loaded", newest })(0);
  expect(["first.service", "sidekick.service"].map(waits)).toEqual([true, false]);
});

/** Machine m registers at revision 10. Machine `writer` has reported `first` as healthy. */
function withHealthyState(modRevision: number, ttls: Record<string, number>) {
  const facts = { ip: "", metadata: {}, api: "", version: "", directoryId: "", bootId: "" };
  const machines = Object.entries(ttls).map(([id, ttlSeconds]) => ({
    key: keys.machine(id),
    value: { ...facts, id, name: id, schedulable: true, ttlSeconds },
    modRevision: id === "m" ? 10 : 1,
  }));
  const state = { ...stateOfFirst({ readiness: "stable" }), modRevision };

  const view = new ClusterView({ store: undefined, keys });
  return { view, waitsAt: afterBoot({ hasRun: false, view, moreRecords: [...machines, state] }) };
}

it("distrusts a state from before its registration for the TTL of the state's machine", () => {
  const { waitsAt } = withHealthyState(5, { m: 3, writer: 6, slow: 48 });
  expect([0, 6, 7].map(waitsAt)).toEqual([true, true, false]);
});

it("assumes the longest TTL for a machine that it does not follow", () => {
  const { waitsAt } = withHealthyState(5, { m: 3, slow: 48 });
  expect([48, 49].map(waitsAt)).toEqual([true, false]);
});

it("still trusts a newer state after its own record is rewritten", () => {
  const { view, waitsAt } = withHealthyState(11, { m: 3, writer: 3 });
  expect(waitsAt(0)).toBe(false);
  view.machines.get("m").modRevision = 12;
  expect(waitsAt(1)).toBe(false);
});

it("trusts every state for a unit that was replaced after its registration", () => {
  const waits = (modRevision: number) => {
    const { view, waitsAt } = withHealthyState(5, { m: 3, writer: 30 });
    const value = { cause: "move", phase: "switching", startedAt: 1 };
    view.records.replacement.set("second.service/writer", { value, modRevision });
    return waitsAt(0);
  };
  expect([9, 11].map(waits)).toEqual([true, false]);
});
