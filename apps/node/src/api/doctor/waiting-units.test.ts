import { expect, it } from "vitest";
import { UnitModels } from "../../state/units/unit-models.js";
import { waitingUnitFindings } from "./waiting-units.js";

const SERVICE = "[Service]\nExecStart=/bin/true\n";
const FILES = {
  "db@.service": SERVICE,
  "db@1.service": SERVICE,
  "web.service": `${SERVICE}[X-Flotilla]\nWaitFor=db@.service healthy\n`,
};

it.each([
  [["web.service", "db@1.service"], "flotilla status db@1.service"],
  [["web.service"], "db@1.service is not started: flotilla start db@1.service"],
])("names the awaited instance, not its template, while %j are launched", (launched, hint) => {
  const view = {
    units: new Map(
      Object.entries(FILES).map(([hash, content]) => [hash, { value: { hash, content } }]),
    ),
    desired: new Map(launched.map((name) => [name, { value: { state: "launched" } }])),
    schedule: new Map(),
    rollouts: new Map(),
    finished: new Map(),
    isUnreadable: () => false,
    states: new Map([["web.service", new Map([["m1", { value: { hash: "web.service" } }]])]]),
  };
  expect(waitingUnitFindings(view, new UnitModels())).toMatchObject([{ hint }]);
});
