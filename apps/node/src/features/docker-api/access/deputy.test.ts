import { Readable } from "node:stream";
import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { ON_BEHALF_HEADER } from "../../../api/router.js";
import { UnitModels } from "../../../state/units/unit-models.js";
import { unitHash } from "../../../state/writes/registry.js";
import { containerDeputy } from "./deputy.js";

const SOCKET = "Volume=/var/run/docker.sock:/var/run/docker.sock";

function unit(name: string, line = "", pins = {}) {
  const [project, service] = name.split("-");
  const text = `[Container]\nImage=app\n${line}\n[X-Compose]\nProject=${project}\nService=${service}\n`;
  const content = withPins(text, pins);
  return [`${name}.service`, { value: { content, hash: unitHash(content) } }] as const;
}

const served = (name: string, line: string, more = {}) =>
  unit(name, line, { [`docker-api:${name}`]: "flotilla", ...more });

function ofFolder(folder: string, name: string) {
  const content = `[Container]\nImage=app\n[X-Folder]\nName=${folder}\n`;
  return [`${name}.service`, { value: { content, hash: unitHash(content) } }] as const;
}

const units = new Map([
  ofFolder("guest", "wiki"),
  unit("shop-web"),
  served("shop-reader", `${SOCKET}:ro`),
  served("shop-tool", SOCKET),
  unit("shop-runner", SOCKET),
  served("guest-tool", SOCKET, { "confined:tenant": "required" }),
  served("trial-tool", SOCKET, { "copy:of": "shop" }),
]);

const deputy = containerDeputy({
  view: {
    units,
    rollouts: new Map(),
    records: { dockerSocket: new Map(), dockerGrant: new Map() },
    schedule: new Map([...units.keys()].map((name) => [name, { value: { machine: "w1" } }])),
  },
  models: new UnitModels(),
  machineId: "m1",
  ownership: { ownerOf: () => undefined },
});

function ask(container: string, line: string, body = {}, machineId = "w1") {
  const [method, path] = line.split(" ");
  const headers = {
    [ON_BEHALF_HEADER]: `${container}.service`,
    "content-type": "application/json",
  };
  const request = Readable.from([Buffer.from(JSON.stringify(body))]);
  return deputy(Object.assign(request, { method, url: `/flotilla/v1/${path}`, headers }), {
    machineId,
  });
}

it("acts for a container under its name, and within its credential's project", async () => {
  const name = 'container "shop-tool.service"';
  const stop = await ask("shop-tool", "PUT units/shop-web.service", { desired: "loaded" });
  expect(stop).toEqual({ kind: "user", role: "deploy", name });
  expect((await ask("guest-tool", "POST units/guest-tool.service/exec")).project).toBe("guest");
});

it("acts on a folder's container", async () => {
  await expect(ask("shop-tool", "POST units/wiki.service/exec")).resolves.toBeDefined();
});

it("lets a container wait in the queue of a project that it may restart", async () => {
  for (const method of ["PUT", "DELETE"]) {
    await expect(ask("shop-tool", `${method} deployments/shop/1/turn`)).resolves.toBeDefined();
  }
});

it.each([
  ["a reader's place in the queue", "shop-reader", "PUT deployments/shop/1/turn"],
  ["a place in another project's queue", "guest-tool", "PUT deployments/shop/1/turn"],
  ["a reader's change", "shop-reader", "POST units/shop-web.service/signal"],
  [
    "another kind of deployment",
    "shop-tool",
    "PUT deployments/shop/1",
    { request: { action: "down" } },
  ],
  [
    "a copy's restart of its source",
    "trial-tool",
    "PUT deployments/shop/1",
    { request: { action: "restart", units: ["shop-web.service"], scope: {} } },
  ],
  ["a container without the socket", "shop-web", "GET images"],
  ["a container with the machine's socket", "shop-runner", "GET images"],
  ["a route that Docker's API does not need", "shop-tool", "GET secrets"],
  ["another file", "shop-tool", "PUT units/shop-web.service", { desired: "loaded", content: "" }],
  ["another machine's container", "shop-tool", "GET images", {}, "w2"],
  ["another project", "guest-tool", "GET units/shop-web.service/journal"],
  ["a folder with the name of its project", "guest-tool", "GET units/wiki.service/journal"],
  ["a copy's source", "trial-tool", "POST units/shop-web.service/exec"],
  ["a copy", "shop-tool", "POST units/trial-tool.service/exec"],
])("refuses %s", async (_, ...request) => {
  await expect(ask(...request)).rejects.toMatchObject({ code: "not-allowed" });
});
