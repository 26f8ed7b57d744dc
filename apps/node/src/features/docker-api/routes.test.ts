import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { service } from "../../../test/support/deployment-world.js";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { RULES } from "../projects/access/rules.js";
import { plannedUser, socketRoutes } from "./routes.js";

const FILE = "[Container]\nImage=ci\nVolume=/var/run/docker.sock:/var/run/docker.sock\n";
const STORED = { "image:ci": "sha256:1" };

it.each([
  ["a new file", {}, false, "control", "cluster"],
  ["a new file beside Docker", {}, true, "host", "cluster"],
  ["a revision that had the machine's socket", STORED, false, "host", "cluster"],
  ["a revision that had Flotilla's", { "docker-api:ci": "flotilla" }, true, "control", "cluster"],
  ["a limited caller's revision", { [CONFINED_PIN]: "ci" }, true, "control", "project"],
])("plans the socket of %s", async (_, pins, hasDocker, access, scope) => {
  const machines = new Map([["m1", { value: { id: "m1" } }]]);
  const view = {
    machines,
    units: new Map(),
    records: { dockerSocket: new Map(), dockerGrant: new Map() },
  };
  const parts = { view, machineId: "m1", runsDocker: async () => hasDocker };
  const file = { name: "ci@.service", content: withPins(FILE, pins) };
  expect(await plannedUser(file, false, parts)).toMatchObject({ access, scope });
});

it("tells a limited caller whether another project's proxy has the grant, and not its name", async () => {
  const route = "GET /flotilla/v1/docker-socket";
  const lines = "Volume=/var/run/docker.sock:/tmp/docker.sock:ro";
  const file = service("front", { lines }).content.replace(/^Image=.*/m, "Image=nginx-proxy");
  const content = withPins(file, { "docker-api:nginx-proxy": "flotilla" });
  const records = {
    dockerSocket: new Map([["cluster", { value: { use: "flotilla" } }]]),
    dockerGrant: new Map(),
  };
  const view = { units: new Map([["shop-front@1.service", { value: { content } }]]), records };
  const handlers = new Map();
  const router = { on: (name, handler) => handlers.set(name, handler) && router };
  socketRoutes(router, { view, models: new UnitModels() });

  async function shown() {
    let info: unknown;
    const response = { writeHead: () => response, end: (text) => (info = JSON.parse(text)) };
    await handlers.get(route)({ response, caller: { project: "blog" } });
    return RULES[route].show(info, { project: "blog", hasUnit: () => false });
  }
  expect((await shown()).otherReaders).toEqual([{ isGranted: false, isProxy: true }]);
  records.dockerGrant.set("shop/front/variables", { value: { project: "shop", service: "front" } });
  expect((await shown()).otherReaders).toEqual([{ isGranted: true, isProxy: true }]);
  expect(JSON.stringify(await shown())).not.toMatch(/shop|front/);
});
