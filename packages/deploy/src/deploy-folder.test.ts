// The parts of the contract that need no cluster. apps/harness/test/folders/folder.cluster.test.ts has the others.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { container, folderWith } from "../test/folder.js";
import { deployFolder, planFolder } from "./index.js";

const FILES = { "web.container": container("EnvironmentFile=web.env"), "web.env": "KEY=hunter2" };

/** An empty cluster. `changes` lists the requests that would change it. */
function emptyCluster(consequences = []) {
  const changes: string[] = [];
  const plan = { services: [{ service: "web" }], containers: [], warnings: [], consequences };
  const done = { project: "shop", id: "1", phase: "done", services: [], warnings: [] };
  const submit = vi.fn(async () => {
    changes.push("submit");
    return { deployment: { ...done, phase: "running" }, plan };
  });
  const client = {
    machines: async () => [],
    units: async () => [],
    findUnit: async () => undefined,
    plan: async () => ({ units: [], waiting: [] }),
    projects: { list: async () => [], check: async () => ({ limited: false, refusals: [] }) },
    volumes: { list: async () => [] },
    secrets: { list: async () => [], set: async (kind) => void changes.push(`set ${kind}`) },
    deployments: {
      list: async () => [],
      plan: async () => plan,
      prepare: async (_project, _id, { failed }) =>
        void changes.push(failed ? "report" : "reserve"),
      submit,
      follow: () => [done],
    },
  };
  return { client, changes, submit };
}

it("plans a folder without a change, and deploys it", async () => {
  const { client, changes, submit } = emptyCluster();
  const directory = folderWith(FILES);
  const units = [{ name: "web.service", desired: "launched" }];
  expect(await planFolder(client, { directory })).toMatchObject({ project: "shop", units });
  expect(changes).toEqual([]);

  const events = [];
  const result = await deployFolder(client, { directory, onEvent: (event) => events.push(event) });
  expect(result).toMatchObject({ plan: { units }, deployment: { phase: "done" } });
  expect(changes).toEqual(["reserve", "set config", "set secret", "submit"]);
  expect(submit.mock.calls[0][2].request.services).toMatchObject([{ unit: "web.service" }]);
  expect(events.map(({ type }) => type)).toEqual(["planned", "submitted", "progress"]);
  expect(JSON.stringify(events)).not.toContain("hunter2");
});

it("tells the cluster of a folder that does not load", async () => {
  const { client, changes } = emptyCluster();
  const directory = folderWith(FILES);
  writeFileSync(join(directory, "web.container"), "[Container]\nImag=localhost/a\n");
  await expect(deployFolder(client, { directory })).rejects.toMatchObject({
    name: "DeployError",
    code: "bad-unit",
  });
  expect(changes).toEqual(["report"]);
});

it("sends nothing for a consequence that is not accepted", async () => {
  const loss = { name: "abandoned-data:db", code: "abandoned-data", class: "loses-data" };
  const { client, changes } = emptyCluster([loss]);
  await expect(deployFolder(client, { directory: folderWith(FILES) })).rejects.toMatchObject({
    code: "not-accepted",
    consequences: [loss],
  });
  expect(changes).toEqual(["report"]);
});
