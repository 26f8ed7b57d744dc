import { join } from "node:path";
import { Command } from "commander";
import { expect, it } from "vitest";
import { contextOf } from "../../../../test/context.js";
import { folderWith } from "../../../../test/folder.js";
import { up } from "./index.js";

const DIGEST = `sha256:${"1".repeat(64)}`;
const IMAGE = { digest: DIGEST, tags: ["localhost/app:latest"], machines: ["m1"] };
const NOTHING = { changed: [], instances: [], add: [], start: [], remove: [], replace: [] };

/** Runs an `up` for which the cluster plans this action. Returns its output and its changing requests. */
async function run(action: string, options = {}) {
  const none = async () => [];
  const services = [{ ...NOTHING, service: "web", action }];
  const plan = { services, containers: [], warnings: [], settled: action === "none" };
  const deployment = { project: "shop", action: "up", services: [], containers: [], warnings: [] };
  const requests: string[] = [];
  const { context, printed } = contextOf({
    units: none,
    states: none,
    network: async () => ({ attachments: [], machines: [], networks: [] }),
    images: { list: async () => [IMAGE], inspect: async () => ({ config: {} }) },
    secrets: { list: none },
    projects: { list: none, check: async () => ({ limited: false }), checkResources: none },
    volumes: {
      list: none,
      projectPaths: async () => ({ mounts: [], storedFiles: [], overrides: [], edits: [] }),
    },
    deployments: {
      list: none,
      plan: async () => plan,
      prepare: async () => void requests.push("prepare"),
      async submit() {
        requests.push("submit");
        return { deployment: { ...deployment, phase: "running" }, plan };
      },
      follow: () => [{ ...deployment, phase: "done" }],
    },
  });
  const directory = folderWith({ "compose.yaml": "services: { web: { image: localhost/app } }" });
  const environment = { COMPOSE_FILE: join(directory, "compose.yaml") };
  await up({ context, command: new Command(), environment }, [], { deps: true, ...options });
  return { output: printed.join("\n"), requests };
}

it.each([
  ["update", {}, ["submit"], "Project shop is up."],
  ["none", {}, [], "Project shop is up to date."],
  ["update", { dryRun: true }, [], "Dry run: nothing was changed."],
])("prints the plan and the result for %s with %j", async (action, options, expected, result) => {
  const { output, requests } = await run(action, options);
  expect(output).toMatch(/^Plan for project shop:\n +(update|keep) +web/);
  expect(output.split("\n").at(-1)).toBe(result);
  expect(requests).toEqual(expected);
});
