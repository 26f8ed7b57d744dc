import type { KeyValue } from "@flotilla/kv";
import { describe, expect, it } from "vitest";
import { registryKeys } from "../keys.js";
import { ClusterView } from "../view/cluster-view.js";
import { holdsNothing, runOf, startsAgain } from "./run.js";

const keys = registryKeys("/flotilla/");
const UNIT = "a.service";
const launch = "hash/1";
const LAUNCHED = { state: "launched", run: "1" };

const state = (active: string, fields = {}) => {
  const common = { hash: "hash", launched: true, load: "loaded", sub: "", mainPid: 0 };
  return { ...common, restarts: 0, changedAt: 0, active, ...fields };
};
const LOADED = state("inactive", { launched: false });
const UP = state("active");
const EXITED = state("inactive", { ended: launch });
const DONE = state("inactive", { ended: launch, done: true });
const FAILED = state("failed", { ended: launch });
const exit = (code: number, of = launch) => ({
  ...LAUNCHED,
  lastRun: { launch: of, exit: { code, failed: code !== 0 } },
});

interface Stored {
  readonly desired?: object;
  readonly finished?: object;
  /** The states on the machines m0, m1, … */
  readonly states?: readonly object[];
}

function viewOf({ desired = LAUNCHED, finished, states = [] }: Stored): ClusterView {
  const values = [
    [keys.unit(UNIT), { content: "", hash: "hash" }],
    [keys.desired(UNIT), desired],
    ...(finished ? [[keys.finished(UNIT), finished]] : []),
    ...states.map((one, i) => [keys.state(UNIT, `m${i}`), one]),
  ] as [string, object][];
  const view = new ClusterView({ store: {} as KeyValue, keys });
  view.showSaved(values.map(([key, value]) => ({ key, value, createRevision: 1, modRevision: 1 })));
  return view;
}

const STOPPED = { state: "loaded", run: "1" };
const updateStop = { run: "1", project: "shop", revision: 2 };
const finished = { launch, machine: "m0", at: 7 };

/** The records, the run, and whether it holds nothing (`free`) and `start` begins another (`again`). */
const TABLE: Record<string, [string, Stored, string, string?][]> = {
  "any unit": [
    ["is submitted", { desired: { state: "inactive" } }, "created"],
    ["is loaded", { desired: { state: "loaded" }, states: [LOADED] }, "created"],
    ["has no machine", {}, "waiting"],
    ["waits on its machine", { states: [LOADED] }, "waiting"],
    ["has only an earlier end", { states: [{ ...FAILED, ended: "hash/0" }] }, "waiting"],
    ["still runs its earlier file", { states: [{ ...UP, hash: "earlier" }] }, "waiting"],
    ["is starting", { states: [state("activating")] }, "running"],
    ["is up", { states: [UP] }, "running"],
    ["is being stopped", { desired: STOPPED, states: [UP] }, "stopped request false"],
    ["was stopped", { desired: STOPPED, states: [LOADED] }, "stopped request true"],
    ["has a newer format", { desired: { ...LAUNCHED, format: 99 } }, "unknown"],
  ],
  "a service": [
    ["stopped with a dependency", { states: [EXITED] }, "stopped machine true", "again"],
    ["failed", { states: [FAILED] }, "failed if-moved", "again"],
    [
      "lacks a dependency",
      { states: [{ ...EXITED, notStarted: "dependency" }] },
      "failed if-moved",
      "again",
    ],
    ["hit its start limit", { states: [{ ...FAILED, gaveUp: true }] }, "failed soon", "again"],
  ],
  "a batch job": [
    ["completed", { finished, states: [DONE] }, "succeeded job m0 7", "free"],
    ["completed on a lost machine", { finished }, "succeeded job m0 7", "free"],
    ["completed an earlier run", { finished: { ...finished, launch: "hash/0" } }, "waiting"],
    ["was stopped afterwards", { finished, desired: STOPPED }, "stopped request true"],
    ["has an unreadable result", { finished: { format: 99 } }, "unknown"],
  ],
  "a oneshot beside another unit": [
    ["completed", { states: [DONE] }, "succeeded local"],
    ["has moved since", { states: [LOADED] }, "waiting"],
  ],
  "a Compose container": [
    ["exited", { desired: { ...exit(0), exited: launch } }, "succeeded container", "free again"],
    ["failed", { desired: exit(3), states: [FAILED] }, "failed never", "again"],
    ["failed on a lost machine", { desired: exit(3) }, "failed never", "again"],
    ["failed with an earlier file", { desired: exit(3, "earlier/1") }, "waiting"],
    ["cannot be prepared", { states: [{ ...FAILED, unprepared: true }] }, "failed soon", "again"],
    ["was stopped by an update", { desired: { ...STOPPED, updateStop } }, "stopped update true"],
  ],
  "a one-off or a pod's container": [
    ["has started", { desired: { ...LAUNCHED, lastRun: { launch } }, states: [UP] }, "running"],
    ["exited", { desired: exit(0), states: [DONE] }, "succeeded command", "again"],
    ["failed", { desired: exit(255) }, "failed never", "again"],
  ],
  "a global unit": [
    ["failed on one machine", { states: [UP, FAILED] }, "failed if-moved", "again"],
    ["completed on one machine", { states: [DONE, UP] }, "running"],
    ["completed everywhere", { states: [DONE, DONE] }, "succeeded local"],
  ],
};

describe.each(Object.entries(TABLE))("the run of %s", (_, rows) => {
  it.each(rows)("that %s", (_what, stored, expected, effects = "") => {
    const run = runOf(viewOf(stored), UNIT);
    const { launch: own = launch, ...rest } = run as { launch?: string };
    expect([Object.values(rest).join(" "), own]).toEqual([expected, launch]);
    const actual = [holdsNothing(run) && "free", startsAgain(run) && "again"];
    expect(actual.filter(Boolean).join(" ")).toBe(effects);
  });
});

it("gives a global unit's run on one machine", () => {
  const view = viewOf({ states: [UP, FAILED] });
  const types = ["m0", "m1", "m2"].map((machine) => runOf(view, UNIT, machine).type);
  expect(types).toEqual(["running", "failed", "waiting"]);
});

it("does not know a unit that is not in the cluster", () => {
  expect(runOf(viewOf({}), "other.service")).toEqual({ type: "unknown" });
});
