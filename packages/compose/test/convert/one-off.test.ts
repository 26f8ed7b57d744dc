import { loadUnit, parseUnitFile } from "@flotilla/units";
import { readComposeSection } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { convert, memoryFiles, web } from "./support.js";

const ANYWHERE = { volumes: [], machine: undefined, hasCopies: false };
const COMPOSE_RUN = { ...ANYWHERE, command: "compose", useAliases: false };
const DOCKER_RUN = { ...ANYWHERE, command: "docker", isNamed: true, links: [] };

async function oneOff(keys, options) {
  const content = await (await convert(web(keys))).oneOffUnit("web", options);
  const file = parseUnitFile(content);
  return { file, ...loadUnit("run-1.service", file).unit };
}

it("is no replica of its service", async () => {
  const keys = "x-flotilla: { sticky: true }\ndeploy: { placement: { max_replicas_per_node: 1 } }";
  const { file, fleet, flotilla } = await oneOff(keys, { ...COMPOSE_RUN, machine: "ab12" });
  expect(readComposeSection(file)).toMatchObject({
    project: undefined,
    service: undefined,
    format: 5,
  });
  expect(file.values("Unit", "Description")).toEqual([
    "One-off of Compose service web of project shop",
  ]);
  expect(file.values("X-Flotilla", "Spread")).toEqual([]);
  expect(fleet).toMatchObject({ conflicts: [], machineId: "ab12" });
  expect(flotilla.sticky).toBeUndefined();
});

it.each([
  [[], COMPOSE_RUN],
  [["web", "www"], { ...COMPOSE_RUN, useAliases: true }],
  [["web", "www"], DOCKER_RUN],
  [["www"], { ...DOCKER_RUN, isNamed: false }],
])("has the aliases %j", async (aliases, options) => {
  const { file } = await oneOff("hostname: www", options);
  expect(file.values("Container", "NetworkAlias")).toEqual(aliases);
});

it.each([
  { isAttached: true, remove: true, label: "yes", suffix: "" },
  { isAttached: true, remove: false, suffix: "" },
  { isAttached: false, remove: true, sticky: true, suffix: ", removed when it stops" },
  { isAttached: false, remove: false, sticky: true, suffix: "" },
])("has the defaults of docker run: %j", async ({ isAttached, remove, label, sticky, suffix }) => {
  const model = await oneOff("", { ...DOCKER_RUN, isAttached, remove });
  expect(model.unit.description).toBe(`Docker container web${suffix}`);
  expect(model.service.type === "oneshot").toBe(isAttached);
  expect(model.container.labels["flotilla.one-off"]).toBe(label);
  expect(model.flotilla.sticky).toBe(sticky);
});

it("names the stored files of its conversion, even after an edit", async () => {
  let edits = 0;
  const files = { ...memoryFiles({ "a.conf": "" }), read: async () => Buffer.from(`${edits++}`) };
  const { of, oneOffUnit } = await convert(web("volumes: ['./a.conf:/a.conf:ro']"), {}, { files });
  expect(await oneOffUnit("web", COMPOSE_RUN)).toContain(of("web").files[0].name);
});

it("refuses a mount that would add a line, and a service that it does not have", async () => {
  const { oneOffUnit } = await convert(web(""));
  const volumes = ["data:/data\nUser=0"];
  await expect(oneOffUnit("web", { ...COMPOSE_RUN, volumes })).rejects.toThrow("is not supported");
  await expect(oneOffUnit("db", COMPOSE_RUN)).rejects.toThrow("there is no such service");
});
