import { expect, it, vi } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { pauseDependents } from "./pause-dependents.js";

/** Returns the units that are paused when job.service, which has no launch, gets this target. */
function pausedBy(jobTarget: object | undefined): string[] {
  const view = { units: new Map(), desired: new Map() };
  const models = { get: () => ({}) };
  const worker = () => ({ loaded: { hash: "first" }, pause: vi.fn() });
  const workers = new Map(["job.service", "web.service"].map((name) => [name, worker()]));
  const targets = new Map([["web.service", { hash: "first" }]]);
  if (jobTarget) targets.set("job.service", jobTarget);

  pauseDependents({ view, models }, workers, targets, () => new Set(workers.keys()));
  return [...workers].filter(([, { pause }]) => pause.mock.calls.length > 0).map(([name]) => name);
}

it("pauses the dependents of a unit on demand that is replaced, so that they start again", () => {
  expect(pausedBy({ hash: "second" })).toEqual(["web.service"]);
});

it("lets the dependents of a removed unit stop with it, and ignores an unchanged one", () => {
  expect(pausedBy(undefined)).toEqual([]);
  expect(pausedBy({ hash: "first" })).toEqual([]);
});

it.each([
  ["a folder's service", "Type=simple", "shop", true],
  ["no job", "Type=oneshot\n[X-Fleet]\nMachineOf=db.service", "shop", false],
  ["no service outside a folder", "Type=simple", undefined, false],
])("brings back %s that had stopped with its dependency", (_, lines, folder, returns) => {
  const { model } = parseUnit("web.service", `[Service]\nExecStart=/bin/true\n${lines}`);
  const models = { get: () => ({ model, folder }) };
  const web = { loaded: { hash: "first" }, wasStopped: true, pause: vi.fn() };
  const workers = new Map([
    ["db.service", { loaded: { hash: "first" } }],
    ["web.service", web],
  ]);
  const targets = new Map([
    ["db.service", { hash: "second" }],
    ["web.service", { hash: "first" }],
  ]);

  pauseDependents({ models }, workers, targets, () => new Set(workers.keys()));
  expect(web.pause).toHaveBeenCalledExactlyOnceWith(returns);
});
