import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { container, folderWith } from "../../../test/folder.js";
import { folderCluster } from "../../../test/folder-cluster.js";

it("does not remove a unit that the search no longer reaches", async () => {
  const top = folderWith({ "a.container": container(), "z/b.container": container() }, "systemd");
  const cluster = folderCluster();
  await cluster.deploy(top);
  for (let index = 0; index < 2000; index++) mkdirSync(join(top, `cache-${index}`));
  await expect(cluster.deploy(top)).rejects.toThrow("may still have b.container");
});
