import { serviceFacts } from "@flotilla/compose/internal";
import { expect, it } from "vitest";
import { placementProblem } from "./anonymous.js";
import { failoverWarnings } from "./failover-warnings.js";

const UNIT = "shop-db@1.service";
const VOLUME = { anonymous: true, state: "ready", units: [UNIT], destination: "/data" };
const on = (machine: string) => ({ ...VOLUME, machine, machineName: machine });

function service(lines = "") {
  const file = { unit: "shop-db@.service", content: `[Container]\nImage=a\n${lines}` };
  const converted = { mode: "replicated", image: { reference: "a" }, volumes: [], externals: [] };
  return { service: "db", instances: [UNIT], ...file, ...converted, facts: serviceFacts(file) };
}

it.each([
  ["on two machines", {}, 1],
  ["if the second machine is down", { up: ["m1"], down: ["m2"] }, 1],
  ["on one machine", { up: ["m1"] }, 0],
  ["once the volume exists", { volumes: [on("m1")] }, 0],
  ["for an unchanged service", { changing: [] }, 0],
  ["with sticky: false", { lines: "[X-Flotilla]\nSticky=no\n" }, 0],
])("counts the notes about an image's volume %s", async (_, given, count) => {
  const { up = ["m1", "m2"], down = [], volumes = [], changing = ["db"], lines } = given;
  const db = service(lines);
  const cluster = { groups: [{ services: [db] }], facts: { machines: up, volumes } };
  const images = { inspect: async () => ({ config: { Volumes: { "/data": {} } } }) };
  const api = { downMachines: async () => down, images };
  const notes = await failoverWarnings(api, cluster, [db], changing, () => true);
  expect(notes).toEqual(Array(count).fill(expect.stringContaining("x-flotilla.sticky: false")));
});

it("refuses a placement that excludes the machine of an anonymous volume, until that has moved", () => {
  const machines = ["m1", "m2"].map((id) => ({ id, name: id }));
  const facts = { machines, states: [{ name: UNIT, machine: "m1" }] };
  const problemWith = (volume) =>
    placementProblem(service(), { ...facts, volumes: [volume] }, ({ id }) => id === "m2");
  expect(problemWith(on("m1")).hint).toContain(`volume move --unit --force ${UNIT} m2`);
  expect(problemWith(on("m2"))).toBeUndefined();
});
