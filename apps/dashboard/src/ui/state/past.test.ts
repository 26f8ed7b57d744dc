import { expect, it } from "vitest";
import { exposuresOf } from "./exposure.js";
import { foremost, marksOf } from "./history.js";

const HOUR = 3_600_000;
const NOW = 100 * HOUR;

it("tells each volume's loss from its best usable copy, the worst first", () => {
  const backedUp = { lastBackupAt: NOW - 5 * HOUR, nextBackupAt: NOW + HOUR };
  const cases = {
    replicated: [backedUp, { state: "current", lossMs: 3_000 }],
    justSaved: [
      { ...backedUp, lastBackupAt: NOW - 5 },
      { state: "current", lossMs: 3_000 },
    ],
    excluded: [{ method: "none" }],
    lagging: [backedUp, { state: "lagging", lossMs: HOUR }],
    saved: [backedUp],
    unusable: [backedUp, { state: "unusable", lossMs: 1 }],
    failing: [{ ...backedUp, lastBackupAt: NOW - 30 * HOUR, error: "no space" }],
    overdue: [{ lastBackupAt: NOW - 40 * HOUR, nextBackupAt: NOW - 16 * HOUR }],
    syncing: [{}, { state: "syncing" }],
    ownDisk: [{ ...backedUp, onSameMachine: true }],
  };
  const all = Object.entries(cases).map(([name, [item, standby]]) => {
    return { type: "volume", name, machineName: "m", state: "ready", standby, ...item };
  });
  const status = { items: [{ type: "cluster" }, ...all], verification: {} };
  const exposures = exposuresOf(status, all, NOW);
  expect(
    exposures.map(({ item, lossMs, source, tone }) => [item.name, lossMs, source, tone]),
  ).toEqual([
    ["syncing", Infinity, undefined, "bad"],
    ["ownDisk", Infinity, undefined, "bad"],
    ["overdue", 40 * HOUR, "backup", "busy"],
    ["failing", 30 * HOUR, "backup", "busy"],
    ["saved", 5 * HOUR, "backup", "good"],
    ["unusable", 5 * HOUR, "backup", "busy"],
    ["lagging", HOUR, "standby", "busy"],
    ["replicated", 3_000, "standby", "good"],
    ["justSaved", 5, "backup", "good"],
    ["excluded", Infinity, undefined, "idle"],
  ]);
});

it("relies on no backup after a failed verification", () => {
  const backedUp = { lastBackupAt: NOW - HOUR, nextBackupAt: NOW + HOUR };
  const all = [
    { name: "new" },
    { name: "saved", ...backedUp },
    { name: "replicated", ...backedUp, standby: { state: "current", lossMs: 3_000 } },
  ].map((one) => ({ type: "volume", machineName: "m", state: "ready", ...one }));
  const status = { items: all, verification: { lastVerifiedAt: 1, error: "it is damaged" } };
  expect(
    exposuresOf(status, all, NOW).map(({ item, tone, isInDoubt }) => [item.name, tone, isInDoubt]),
  ).toEqual([
    ["new", "bad", false],
    ["saved", "busy", true],
    ["replicated", "good", true],
  ]);
});

it("gives a small service that restarts a line of its own, and adds up the rest", () => {
  const one = (label, cpu, restarts = 0) => {
    return {
      label,
      cpu: [cpu, null],
      memory: [1, null],
      disk: [null, null],
      restarts: [restarts, 0],
    };
  };
  const lines = foremost([one("a", 5), one("big", 90), one("c", 7), one("crashing", 1, 2)], 2);
  expect(lines.map(({ label, cpu }) => [label, ...cpu])).toEqual([
    ["big", 90, null],
    ["crashing", 1, null],
    ["2 others", 12, null],
  ]);
});

it("marks revisions and failed deployments, and updates from before the oldest revision", () => {
  const series = [{ name: "web", project: "shop", updates: [1, 0, 1, 1] }];
  const history = { since: 0, stepMs: HOUR, steps: 4, series };
  const revisions = [
    { revision: 11, at: 2.5 * HOUR, changed: ["web"] },
    { revision: 12, at: 2.7 * HOUR, changed: ["db"] },
    { revision: 13, at: 5 * HOUR, changed: ["web"] },
  ];
  const services = [{ service: "web", failure: {} }];
  const deployments = ["failed", "done"].map((phase) => ({ phase, at: 3 * HOUR, services }));
  const labels = (service) =>
    marksOf(history, [{ project: "shop", revisions, deployments }], () => "", service).map(
      ({ label }) => label,
    );
  expect(labels(undefined)).toEqual(["update", "r11", "r12", "failed"]);
  expect(labels("web")).toEqual(["update", "r11", "failed"]);
});
