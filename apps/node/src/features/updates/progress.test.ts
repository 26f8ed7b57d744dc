import { expect, it } from "vitest";
import { LATEST } from "./context.js";
import { progressOf, updateStatus } from "./progress.js";

const PLATFORM = { architecture: "amd64", kind: "directory" };

it.each([
  ["1.1.0+0123456789ab", "1.1.0+0123456789ab", "done"],
  ["1.1.0+0123456789ab", "1.1.0+ffffffffffff", "pending"],
  ["1.1.0+0123456789ab", "1.1.0", "pending"],
  ["1.1.0", "1.1.0", "pending"],
])("in an update to %s, a machine that joins with %s is %s", (version, installed, progress) => {
  const release = { ...PLATFORM, id: "new", version, readsFormat: 1 };
  const view = {
    records: { storedFormat: new Map(), release: new Map([["new", { value: release }]]) },
  };
  const current = { id: "installed", version: installed, format: 1 };
  const machine = { id: "a", report: { ...PLATFORM, current, step: "idle", failed: {} } };
  const update = { version, phase: "done", skipped: [], turns: {} };
  expect(progressOf(machine, update, view).progress).toBe(progress);
});

it("says that a machine has rolled the release back while it is down", () => {
  const table = (key: string, value: object) => new Map([[key, { value }]]);
  const current = { id: "old", version: "1.0.0", format: 1 };
  const update = { version: "1.1.0", phase: "failed", skipped: [], turns: { a: { at: 1 } } };
  const records = {
    roster: table("a", { name: "m1" }),
    release: table("new", { ...PLATFORM, id: "new", version: "1.1.0", readsFormat: 1 }),
    updateReport: table("a", { ...PLATFORM, current, step: "idle", failed: { new: "it crashed" } }),
    update: table(LATEST, update),
    storedFormat: new Map(),
    updateKey: new Map(),
    updateChannel: new Map(),
  };
  const { machines } = updateStatus({ machines: new Map(), records });
  expect(machines).toMatchObject([{ state: "down", isRolledBack: true }]);
});
