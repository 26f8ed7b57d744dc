import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { UnitModels } from "../../../state/units/unit-models.js";
import { grantedValues } from "./variables.js";

/** A container with a read-only socket, secret variables and a secret file. */
function unit(project, pins = {}, claimedProject = project) {
  const lines = [
    "[Container]\nImage=app\nVolume=/run/docker.sock:/run/docker.sock:ro",
    `[X-Flotilla]\nSecret=${project},type=variables\nSecret=key`,
    `[X-Compose]\nProject=${claimedProject}\nService=app\nDockerApi=read\n`,
  ];
  const versions = { [`secret:${project}`]: "1", "secret:key": "1" };
  const content = withPins(lines.join("\n"), { ...versions, ...pins });
  return [`${project}-app.service`, { value: { content, hash: project } }];
}

const LIMITED = { "confined:tenant": "required" };
const units = new Map([
  unit("edge"),
  unit("guest", LIMITED),
  unit("other", LIMITED, "edge"),
  unit("trial", { "copy:of": "edge" }),
]);

/** Each project has a machine of the same name. */
const projectOf = (name) => name.split("-")[0];

it.each([
  ["all but a copy's", "edge", "edge/app/variables", ["edge", "guest", "other"]],
  ["only its own for a limited credential", "guest", "guest/app/variables", ["guest"]],
  ["none for another right", "edge", "edge/app/control", []],
  ["none for a copy of the granted service", "trial", "edge/app/variables", []],
  ["none for a file that names another project", "other", "edge/app/variables", []],
])("lets a machine fetch variables: %s", (_, machine, grant, projects) => {
  const view = {
    units,
    states: new Map(),
    rollouts: new Map(),
    records: { dockerSocket: new Map(), dockerGrant: new Map([[grant, {}]]) },
    schedule: { get: (name) => ({ value: { machine: projectOf(name) } }) },
    scheduledOn: (id) => [`${id}-app.service`],
  };
  const ownership = { ownerOf: (_kind, name) => projectOf(name) };
  const source = { view, ownership, models: new UnitModels(), planner: { globalUnits: () => [] } };
  expect(grantedValues(machine, source)).toEqual(projects.map((name) => `secret:${name}/1`));
});
