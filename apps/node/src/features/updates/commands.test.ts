import { expect, it } from "vitest";
import { capabilityUsers } from "../../daemon/features.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { rollback, start } from "./commands.js";
import { LATEST, type Update } from "./context.js";
import { nextPrevious } from "./previous-release.js";
import { knownMachines, progressOf } from "./progress.js";

const OLD = { id: "old", version: "1.0.0", format: 1 };
const NEW = { id: "new", version: "1.1.0", format: 1 };
const SUPPORTED = ["updates", "dashboard-proxy"];
const PLATFORM = { architecture: "amd64", kind: "directory" };
const POLICY = { channel: "stable", selector: {} } as Update["policy"];
const REQUEST = { version: NEW.version, policy: POLICY, allowDowngrade: false };

const table = (entries: Record<string, unknown>): Map<string, unknown> =>
  new Map(Object.entries(entries).map(([key, value]) => [key, { value }]));

/** Two machines, in the zones a and b, that run the new release. */
function viewOf(update: Update): ClusterView {
  const machine = (zone: string) => ({ metadata: { zone }, capabilities: [...SUPPORTED] });
  const report = { ...PLATFORM, current: NEW, step: "idle", failed: {} };
  return {
    machines: table({ a: machine("a"), b: machine("b") }),
    records: {
      roster: table({}),
      storedFormat: table({}),
      release: table({ new: { ...PLATFORM, ...NEW, readsFormat: 1 } }),
      updateReport: table({ a: report, b: report }),
      update: table({ [LATEST]: update }),
    },
  } as unknown as ClusterView;
}

it.each([
  [{}, { a: OLD, b: OLD }],
  [{ zone: "b" }, { b: OLD }],
])("rolls back after start is repeated with the selector %j", (selector, restore) => {
  const turn = { at: 1, outcome: "done", release: NEW.id, from: OLD } as const;
  const turns = { a: turn, b: turn };
  const first: Update = { ...REQUEST, phase: "done", reason: "", startedAt: 0, skipped: [], turns };
  const second = start(viewOf(first), { ...REQUEST, policy: { ...POLICY, selector } }, 2);
  expect(rollback(viewOf(second), 3).restore).toEqual(restore);
});

it.each([
  ["joined after the rollback", {}, undefined, {}, NEW],
  ["joined during the update", {}, OLD, {}, NEW],
  ["was not selected before", { zone: "a" }, undefined, {}, undefined],
  ["has rolled the earlier release back", {}, OLD, { new: "it crashed" }, OLD],
])("chooses the rollback's release for a machine that %s", (_, selector, from, failed, target) => {
  const rest = { phase: "done", reason: "", startedAt: 0, skipped: [], turns: {} } as const;
  const view = viewOf({ ...REQUEST, ...rest, policy: { ...POLICY, selector } });
  const set = (kind: string, key: string, value) => view.records[kind].set(key, { value });
  // The earlier update is remembered across more than one bad release.
  for (const version of ["2.0.0", "2.0.1"]) {
    set("release", version, { ...PLATFORM, id: version, version, readsFormat: 1 });
    const turns = from ? { b: { at: 1, outcome: "done", release: version, from } } : {};
    set("update", LATEST, { ...start(view, { ...REQUEST, version }, 1), phase: "failed", turns });
    set("update", LATEST, { ...rollback(view, 2), phase: "done" });
  }
  set("updateReport", "b", { ...PLATFORM, current: OLD, step: "idle", failed });
  const b = knownMachines(view).find(({ id }) => id === "b")!;
  expect(progressOf(b, view.records.update.get(LATEST)!.value, view).target).toEqual(target);
});

it("refuses a rollback to a release that lacks a capability in use, and names the users", () => {
  const turns = { a: { at: 1, outcome: "done", release: NEW.id, from: OLD } } as const;
  const view = viewOf({ ...REQUEST, phase: "done", reason: "", startedAt: 0, skipped: [], turns });
  const machine = view.machines.get("a").value;
  const handedOver = nextPrevious(undefined, { step: "restarting", current: OLD }, { ...machine });
  machine.capabilities = [...SUPPORTED, "pods", "ca-rotation"];
  const report = { ...view.records.updateReport.get("a").value };
  report.previous = nextPrevious(handedOver, report, machine);
  // The earlier release is not known to lack a capability that a program adds later.
  machine.capabilities.push("backups");
  report.previous = nextPrevious(report.previous, report, machine);
  const records = { updateReport: table({ a: report }), backupSettings: table({ all: {} }) };
  Object.assign(view.records, records, { authority: table({}) });
  Object.assign(view, { units: table({}), states: new Map() });
  expect(() => rollback(view, 2, capabilityUsers)).toThrow(
    expect.objectContaining({
      diagnostics: ["release 1.0.0 on a may lack backups, used by the backup settings"],
    }),
  );
  expect(rollback(view, 2, capabilityUsers, true).restore).toEqual({ a: OLD });
  view.records.backupSettings.clear();

  const content = "[X-Compose]\nProject=shop\nService=web\nMachineMetadata=flotilla.pods=yes\n";
  view.units.set("shop-web@1.service", { value: { content } });
  view.records.authority.set("next", { value: {} });
  const diagnostics = [
    "release 1.0.0 lacks pods, used by service web of project shop",
    "release 1.0.0 lacks ca-rotation, used by the rotation of the CA",
  ];
  expect(() => rollback(view, 2, capabilityUsers, true)).toThrow(
    expect.objectContaining({ diagnostics }),
  );

  // A worker needs only the capabilities of its own units.
  machine.worker = true;
  view.records.authority.clear();
  expect(rollback(view, 2, capabilityUsers).restore).toEqual({ a: OLD });
});

const COMPARED = { id: OLD.id, capabilities: [...SUPPORTED, "pools"], lacks: ["ca-rotation"] };
const ON_TRIAL = { step: "verifying", current: OLD, previous: { ...COMPARED, lacks: undefined } };
const LACKS = "release 1.0.0 lacks ca-rotation, used by the rotation of the CA";
const MAY_LACK = "release 1.0.0 on a may lack ca-rotation, used by the rotation of the CA";

it.each([
  ["rebooted into its update", "up", {}, [MAY_LACK]],
  ["rebooted into its update", "down", {}, [MAY_LACK]],
  ["has compared its releases", "down", { previous: COMPARED }, [LACKS]],
  ["has compared other releases", "up", { previous: { ...COMPARED, id: "other" } }, [MAY_LACK]],
  ["has the new release on trial", "up", ON_TRIAL, [LACKS]],
  ["has the new release on trial", "down", ON_TRIAL, undefined],
])("checks a machine that %s and is %s", (_, state, report, diagnostics) => {
  const view = updated(["ca-rotation", "pools"]);
  Object.assign(view.records, { authority: table({ next: {} }), pool: table({ edge: {} }) });
  const { updateReport, roster } = view.records;
  updateReport.set("a", { value: { ...updateReport.get("a").value, ...report } });
  roster.set("a", { value: { name: "a" } });
  if (state === "down") view.machines.delete("a");
  expect(refusal(view)?.diagnostics).toEqual(diagnostics);
  view.records.authority.clear();
  expect(refusal(view)).toBeUndefined();
});

it("refuses a rollback that loses a capability of a newer release, unless it is forced", () => {
  const view = updated(["teleport"]);
  view.records.updateReport.get("a").value.previous = { ...COMPARED, lacks: ["teleport"] };
  expect(refusal(view)).toMatchObject({
    diagnostics: ["release 1.0.0 lacks teleport, and this manager cannot tell what uses it"],
    hint: expect.stringContaining("--force"),
  });
  expect(rollback(view, 2, capabilityUsers, true).restore).toEqual({ a: OLD });
});

it.each([
  ["its version", { ...OLD, version: "0.6.0+0123456789ab" }, undefined],
  ["its capabilities", OLD, { id: OLD.id, capabilities: ["updates"] }],
])("refuses even a forced rollback to a release before 0.7.0, known by %s", (_, from, previous) => {
  const view = updated([]);
  view.records.update.get(LATEST).value.turns.a.from = from;
  view.records.updateReport.get("a").value.previous = previous;
  expect(() => rollback(view, 2, capabilityUsers, true)).toThrow(
    `cannot roll back a to ${from.version}: releases before 0.7.0 are not supported`,
  );
});

it("allows a downgrade to 0.7.0, and to nothing older", () => {
  const view = updated([]);
  const downgrade = (version: string): Update => {
    view.records.release.set(version, {
      value: { ...PLATFORM, id: version, version, readsFormat: 1 },
    });
    return start(view, { ...REQUEST, version, allowDowngrade: true }, 2);
  };
  expect(downgrade("0.7.0+0123456789ab").phase).toBe("running");
  expect(() => downgrade("0.6.0")).toThrow("cannot update a to 0.6.0");
});

it("installs and rolls back OS images, whose versions are not Flotilla's", () => {
  const view = updated([]);
  const [first, second] = ["0.1.0", "0.2.0"].map((version) => ({
    id: version,
    version,
    format: 1,
  }));
  const os = { ...PLATFORM, kind: "os" };
  const report = view.records.updateReport.get("a").value;
  view.records.release.set(second.id, { value: { ...os, ...second, readsFormat: 1 } });
  Object.assign(report, os, { current: first });
  expect(start(view, { ...REQUEST, version: second.version }, 2).phase).toBe("running");

  report.current = second;
  view.records.update.get(LATEST).value.turns.a.from = first;
  expect(rollback(view, 3, capabilityUsers).restore).toEqual({ a: first });
});

/** The machine `a` was updated. Both machines have these capabilities. */
function updated(capabilities: string[]): ClusterView {
  const turns = { a: { at: 1, outcome: "done", release: NEW.id, from: OLD } } as const;
  const view = viewOf({ ...REQUEST, phase: "done", reason: "", startedAt: 0, skipped: [], turns });
  for (const { value } of view.machines.values()) value.capabilities.push(...capabilities);
  return Object.assign(view, { units: table({}), states: new Map() });
}

function refusal(view: ClusterView) {
  try {
    rollback(view, 2, capabilityUsers);
    return undefined;
  } catch (error) {
    return error;
  }
}
