import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { container, folderWith, service } from "../../../test/folder.js";
import { folderCluster } from "../../../test/folder-cluster.js";

/** Deploys a folder, and then renames its cache.container. */
async function afterRename(files: Record<string, string>) {
  const directory = folderWith({ "cache.container": container(), ...files });
  const cluster = folderCluster();
  await cluster.deploy(directory);
  renameSync(join(directory, "cache.container"), join(directory, "store.container"));
  return { ...cluster, redeploy: () => cluster.deploy(directory) };
}

it.each([
  ["web.container", container("[Unit]\nRequires=cache.service"), 4],
  ["web.container", container("[Unit]\nBindsTo=cache.container"), 4],
  ["web.service", service("[Unit]\nRequisite=a.service cache.service"), 4],
  ["web.service", service("[X-Fleet]\nMachineOf=cache.service"), 4],
  ["web@.service", service("[Unit]\nRequires=cache.service"), 4],
  ["warm.timer", "[Timer]\nOnCalendar=daily\nUnit=cache.service\n", 3],
  ["cache.timer", "[Timer]\nOnCalendar=daily\n", 1],
  ["cache.path", "[Path]\nPathExists=/a\n", 1],
])("refuses to remove a unit that %s needs: %j", async (file, text, line) => {
  const { redeploy } = await afterRename({ [file]: text, "other.service": service() });
  await expect(redeploy()).rejects.toThrow(
    new RegExp(`${file}:${line}:.*cache.service, which this.*\\n.*renamed cache.container`),
  );
});

it("only warns of a wish, and accepts an order or a unit of the machine", async () => {
  const web = service("[Unit]\nWants=cache.service\nAfter=cache.service\nRequires=nfs.service");
  const { redeploy, output } = await afterRename({ "web.service": web });
  expect(await redeploy()).toContain("store.service");
  expect(output().match(/\w+= names \S+/g)).toEqual(["Wants= names cache.service,"]);
});

it("refuses for a unit outside the folder, unless that is only submitted", async () => {
  const { redeploy, put, state } = await afterRename({ "web.service": service() });
  put("report.service", service("[Unit]\nRequires=cache.service"));
  await expect(redeploy()).rejects.toThrow(/report.service:4:.*\n.*is not in the folder/);

  state.units.at(-1).desired = "inactive";
  expect(await redeploy()).toEqual(["store.service"]);
});

it("counts a scaled instance as removed only with its template", async () => {
  const directory = folderWith({
    "w@.service": service(),
    "a.service": service(),
    "b.service": service(),
  });
  const { deploy, put, textOf } = folderCluster();
  await deploy(directory);
  put("w@1.service", textOf("w@.service"), { folder: "shop" });
  put("report.service", service("[Unit]\nRequires=w@1.service"));
  rmSync(join(directory, "b.service"));
  await deploy(directory);

  rmSync(join(directory, "w@.service"));
  await expect(deploy(directory)).rejects.toThrow("names w@1.service");
});
