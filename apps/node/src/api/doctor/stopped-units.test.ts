import type { KeyValue } from "@flotilla/kv";
import { expect, it } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { stoppedUnitFindings } from "./stopped-units.js";

const keys = registryKeys("/flotilla/");
const SERVICE = "[Service]\nExecStart=/bin/sleep 1\n";

function hintsFor(dependency: string, web: string, desired = "launched"): string[] {
  const ended = {
    hash: "h",
    launched: true,
    load: "",
    active: "inactive",
    sub: "dead",
    ended: "h",
  };
  const values = {
    [keys.unit("web.service")]: { hash: "h", content: SERVICE },
    [keys.desired("web.service")]: { state: web },
    [keys.unit("side.service")]: { hash: "h", content: `${SERVICE}[Unit]\n${dependency}\n` },
    [keys.desired("side.service")]: { state: desired },
    [keys.state("side.service", "m1")]: { ...ended, mainPid: 0, restarts: 0, changedAt: 0 },
  };
  const view = new ClusterView({ store: {} as KeyValue, keys });
  const revisions = { createRevision: 1, modRevision: 1 };
  view.showSaved(Object.entries(values).map(([key, value]) => ({ key, value, ...revisions })));
  return stoppedUnitFindings(view, new UnitModels()).map(({ hint }) => hint);
}

it("reports a launched unit that has stopped with its dependency, and no other", () => {
  expect(hintsFor("BindsTo=web.service", "loaded")).toEqual([
    "flotilla start web.service side.service",
  ]);
  expect(hintsFor("BindsTo=web.service", "loaded", "loaded")).toEqual([]);
  expect(hintsFor("After=web.service", "loaded")).toEqual([]);
});
