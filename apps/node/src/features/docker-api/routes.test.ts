import { withPins } from "@flotilla/client";
import { expect, it } from "vitest";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { plannedUser } from "./routes.js";

const FILE = "[Container]\nImage=ci\nVolume=/var/run/docker.sock:/var/run/docker.sock\n";
const STORED = { "image:ci": "sha256:1" };

it.each([
  ["a new file", {}, false, "control", "cluster"],
  ["a new file beside Docker", {}, true, "host", "cluster"],
  ["a revision that had the machine's socket", STORED, false, "host", "cluster"],
  ["a revision that had Flotilla's", { "docker-api:ci": "flotilla" }, true, "control", "cluster"],
  ["a limited caller's revision", { [CONFINED_PIN]: "ci" }, true, "control", "project"],
])("plans the socket of %s", async (_, pins, hasDocker, access, scope) => {
  const machines = new Map([
    ["m1", { value: { id: "m1", capabilities: ["docker-api", "data-map"] } }],
  ]);
  const view = {
    machines,
    units: new Map(),
    records: { dockerSocket: new Map(), dockerGrant: new Map() },
  };
  const parts = { view, machineId: "m1", runsDocker: async () => hasDocker };
  const file = { name: "ci@.service", content: withPins(FILE, pins) };
  expect(await plannedUser(file, false, parts)).toMatchObject({ access, scope });
});
