import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { kill } from "../kill.js";
import { restart } from "../restart.js";
import { rm } from "../rm.js";
import { start } from "../start.js";
import { stop } from "../stop.js";

const directory = mkdtempSync(join(tmpdir(), "flotilla-scope-"));
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(name: string, services: string): string[] {
  writeFileSync(join(directory, name), `name: shop\nservices:\n${services}`);
  return [join(directory, name)];
}

const file = fileWith(
  "compose.yaml",
  `  db: { image: app }
  migrate: { image: app }
  reset: { image: app, profiles: [tools], depends_on: { db: { condition: service_started, restart: true } } }`,
);

/** Returns the requests of a command. `old` is an orphan, and the job `migrate` has completed. */
async function requestsOf(verb, options: object, names: string[] = []) {
  const units = ["db", "migrate", "reset", "old"].map((service) => ({
    name: `shop-${service}@1.service`,
    description: "",
    hash: "1",
    desired: "launched",
    compose: { project: "shop", service },
    finished: service === "migrate",
  }));
  const requests = [];
  const plan = { services: [], warnings: [], containers: [] };
  const deployment = { ...plan, project: "shop", phase: "done" };
  const note = (request, result) => requests.push(request.services ?? "all") && result;
  const { context, printed } = contextOf({
    units: async () => units,
    states: async () => [],
    findUnit: async (name) => ({ content: name.includes("migrate") ? "Type=oneshot\n" : "" }),
    deployments: {
      list: async () => [],
      plan: async (_, request) => note(request, plan),
      kill: async (_, request) => note(request, []),
      submit: async (_project, _id, { request }) => note(request, { deployment, plan }),
      follow: () => [deployment],
    },
  });
  const command = { optsWithGlobals: () => options, parent: { opts: () => options } };
  await verb({ context, command, environment: {} }, names, { signal: "SIGKILL", deps: true });
  return { requests, printed };
}

it.each([stop, kill, rm, restart])("%o selects only the file's active services", async (verb) => {
  expect((await requestsOf(verb, { file })).requests).toEqual([["db", "migrate"]]);
  const { requests } = await requestsOf(verb, { file, projectName: "shop", profile: ["tools"] });
  expect(requests).toEqual([["db", "migrate", "reset"]]);
});

it("start lists no completed job, which would run again", async () => {
  expect((await requestsOf(start, { file })).requests).toEqual([["db"]]);
});

it.each([stop, kill, rm, start])("%o selects all services with -p alone", async (verb) => {
  expect((await requestsOf(verb, { projectName: "shop" })).requests).toEqual(["all"]);
});

it.each([stop, kill, rm, restart])("%o does nothing if no active service exists", async (verb) => {
  const other = fileWith("other.yaml", "  monitor: { image: app }");
  expect((await requestsOf(verb, { file: other })).requests).toEqual([]);
});

it("stop names the services that keep running", async () => {
  const { printed } = await requestsOf(stop, { file });
  expect(printed.map((line) => /^warning: (\w+) keeps running/.exec(line)?.[1])).toEqual([
    "reset",
    "old",
  ]);
});

it("restart does not follow depends_on into an inactive profile", async () => {
  expect((await requestsOf(restart, { file }, ["db"])).requests).toEqual([["db"]]);
  const { requests } = await requestsOf(restart, { file, profile: ["tools"] }, ["db"]);
  expect(requests).toEqual([["db", "reset"]]);
});
