import { rmSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { container, folderWith, service } from "../../../test/folder.js";
import { folderCluster } from "../../../test/folder-cluster.js";

const HOUR_MS = 3_600_000;

/** Deploys a unit that names an env file by its absolute path, and starts it after that was written. */
async function running(file: string, textOf: (path: string) => string, isLocal = true) {
  const path = join(folderWith({ "app.env": "A=1\n" }), "app.env");
  const directory = folderWith({ [file]: textOf(path), "other.service": service() });
  const cluster = folderCluster({ isLocal });
  await cluster.deploy(directory);
  cluster.state.startedAt = Date.now() + HOUR_MS;

  const edit = (): void => {
    const time = new Date(cluster.state.startedAt + 1000);
    utimesSync(path, time, time);
  };
  return {
    ...cluster,
    path,
    edit,
    redeploy: (replace = true) => cluster.deploy(directory, replace),
  };
}

it.each([
  ["a.container", (path) => container(`EnvironmentFile=${path}`)],
  ["a.container", (path) => container(`EnvironmentFile=%h/..${path}`)],
  ["a.container", (path) => container(`PodmanArgs=--env-file ${path}`)],
  ["a.service", (path) => service(`EnvironmentFile=-${path}`)],
])("applies each edit once on the unit's machine (%s, %#)", async (file, textOf) => {
  const { redeploy, edit, state, output } = await running(file, textOf);
  for (const _ of [1, 2]) {
    expect(await redeploy()).toEqual([]);
    expect(output()).toBe("");
    edit();
    expect(await redeploy()).toEqual(["a.service"]);
    state.startedAt += HOUR_MS;
  }
});

it("only names an edit in a start, which replaces nothing", async () => {
  const textOf = (path) => container(`EnvironmentFile=${path}`);
  const { redeploy, edit, output } = await running("a.container", textOf);
  edit();
  expect(await redeploy(false)).toEqual([]);
  expect(output()).toMatch(/was edited after a.service started\n.*flotilla restart a.service/);
});

it("names the file and the command on another computer", async () => {
  const textOf = (path) => container(`EnvironmentFile=${path}`);
  const { redeploy, edit, path, output } = await running("a.container", textOf, false);
  edit();
  expect(await redeploy()).toEqual([]);
  expect(output()).toContain(`cannot tell whether ${path} was edited`);
  expect(output()).toContain("flotilla restart a.service");
});

it.each(["replaced by an older one", "deleted"])("names a file that was %s", async (change) => {
  const textOf = (path) => service(`EnvironmentFile=-${path}`);
  const { redeploy, path, state, output } = await running("a.service", textOf);
  state.startedAt = Date.now() - HOUR_MS;
  if (change === "deleted") rmSync(path);
  else utimesSync(path, 0, 0);
  expect(await redeploy()).toEqual([]);
  expect(output()).toContain("flotilla restart a.service");
});

it("updates a template for the edit that its scaled instance has missed", async () => {
  const unit = await running("w@.service", (path) => service(`EnvironmentFile=${path}`));
  unit.put("w@1.service", unit.textOf("w@.service"), { folder: "shop" });
  unit.edit();
  expect(await unit.redeploy()).toEqual(["w@.service", "w@1.service"]);
});

it("leaves a job alone, which reads the file at its next run", async () => {
  const textOf = (path) => service(`Type=oneshot\nEnvironmentFile=${path}`);
  const { redeploy, edit } = await running("a.service", textOf);
  edit();
  expect(await redeploy()).toEqual([]);
});
