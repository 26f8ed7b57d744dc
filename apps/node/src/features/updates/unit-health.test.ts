import { expect, it } from "vitest";
import { FEATURE_KINDS } from "../../daemon/features.js";
import { registryKeys } from "../../state/keys.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { unitProblem } from "./unit-health.js";

it.each([
  ["Sticky=yes", "active", "db.service is not scheduled"],
  ["Sticky=yes", "draining", undefined],
  ["Sticky=no", "active", undefined],
])(
  "judges an unscheduled unit with %s on a rebooted machine that is %s",
  (key, availability, problem) => {
    const view = new ClusterView({
      store: undefined,
      keys: registryKeys("/flotilla/", FEATURE_KINDS),
    });
    const content = `[Service]\nExecStart=/bin/db\n[X-Flotilla]\n${key}\n`;
    view.units.set("db.service", { value: { content, hash: "1" } });
    view.desired.set("db.service", { value: { state: "launched" } });
    view.records.sticky.set("db.service", { value: { machine: "m1", machineName: "n1" } });
    view.machines.set("m1", { value: { name: "n1", availability } });
    const units = { view, models: new UnitModels(), machineId: "m1", statuses: [] };
    expect(unitProblem(["db.service"], units)).toBe(problem);
  },
);

it.each([
  [{ readiness: "serving" }, undefined],
  [{ readiness: "serving", recovery: "begun" }, "db.service is restarting"],
  [{ readiness: "stable", restarts: 3 }, undefined],
])("reads the verdict %j of an active unit", (state, problem) => {
  const view = new ClusterView({
    store: undefined,
    keys: registryKeys("/flotilla/", FEATURE_KINDS),
  });
  view.desired.set("db.service", { value: { state: "launched" } });
  view.states.set("db.service", new Map([["m1", { value: { active: "active", ...state } }]]));
  const statuses = [{ name: "db.service", active: "active" }];
  const units = { view, models: new UnitModels(), machineId: "m1", statuses };
  expect(unitProblem(["db.service"], units)).toBe(problem);
});
