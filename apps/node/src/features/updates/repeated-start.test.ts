import { expect, it } from "vitest";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { rollback, start } from "./commands.js";
import { LATEST, type Update } from "./context.js";

const OLD = { id: "old", version: "1.0.0", format: 1 };
const NEW = { id: "new", version: "1.1.0", format: 1 };
const PLATFORM = { architecture: "amd64", kind: "directory" };
const POLICY = { channel: "stable", selector: {} } as Update["policy"];
const REQUEST = { version: NEW.version, policy: POLICY, allowDowngrade: false };
const STOPPED = { ...REQUEST, phase: "failed", reason: "", startedAt: 0, skipped: [], turns: {} };

const table = (entries) => new Map(Object.entries(entries).map(([key, value]) => [key, { value }]));
const turn = (outcome) => ({ turns: { a: { at: 1, release: NEW.id, from: OLD, outcome } } });

/** One machine, which runs the new release unless its report says otherwise. */
function viewOf(update, report): ClusterView {
  return {
    machines: table({ a: { metadata: {}, capabilities: ["updates"] } }),
    records: {
      roster: table({}),
      storedFormat: table({}),
      release: table({ new: { ...PLATFORM, ...NEW, readsFormat: 1 } }),
      updateReport: table({
        a: { ...PLATFORM, current: NEW, step: "idle", failed: {}, ...report },
      }),
      update: table({ [LATEST]: update }),
    },
  } as unknown as ClusterView;
}

it.each([
  ["finished after its time limit", turn("failed"), {}],
  ["finished after it was given up", turn("lost"), {}],
  ["still had the release on trial", turn("lost"), { current: OLD, step: "verifying" }],
  ["a stopped rollback had not reached", { restore: { a: OLD } }, {}],
])("rolls back a machine that %s, after start was repeated", (_, earlier, report) => {
  const repeated = start(viewOf({ ...STOPPED, ...earlier }, report), REQUEST, 2);
  expect(rollback(viewOf(repeated, {}), 3, () => []).restore).toEqual({ a: OLD });
});

it.each([
  ["still has the release on trial", { current: OLD, step: "verifying" }],
  ["has been rolled back", { current: OLD }],
])("does not count a machine that %s as a canary", (_, report) => {
  const { turns } = start(viewOf({ ...STOPPED, ...turn("done") }, report), REQUEST, 2);
  expect(turns["a"]?.outcome).not.toBe("done");
});
