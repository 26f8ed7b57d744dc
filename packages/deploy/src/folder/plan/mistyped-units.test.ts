import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { container, folderWith } from "../../../test/folder.js";
import { folderCluster } from "../../../test/folder-cluster.js";

const site = (unit: string) => container(`[Unit]\nRequires=${unit}`);
const folderNeeding = (unit: string) =>
  folderWith({
    "store.container": container(),
    "docker-proxy.container": container(),
    "site.container": site(unit),
  });

it.each([
  ["stroe.service", true],
  ["stores.container", true],
  ["docker.service", false],
  ["network-online.target", false],
])("checks an edit to Requires=%s before anything stops", async (unit, isRefused) => {
  const directory = folderNeeding("store.service");
  const cluster = folderCluster();
  await cluster.deploy(directory);
  writeFileSync(join(directory, "site.container"), site(unit));
  const refusal = await cluster.deploy(directory).then(() => "", String);
  expect(refusal).toMatch(isRefused ? /site.container:4:.*Did you mean store.service/s : /^$/);
});

it("only warns in a first start, because the machine may have that unit", async () => {
  const directory = folderNeeding("stored.service");
  const cluster = folderCluster();
  await cluster.deploy(directory);
  expect(cluster.output()).toContain("Did you mean store.service");
  expect(await cluster.deploy(directory)).toEqual([]);
});
