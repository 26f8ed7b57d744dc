import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { container, folderWith } from "../../../test/folder.js";
import { readDeployed } from "./deployed.js";
import { prepareFolder } from "./prepare.js";

const BLOG = { "blog.container": container(), "db.container": container() };

function clusterWith(units: readonly { readonly name: string; readonly content: string }[]) {
  return contextOf({
    units: async () => units,
    findUnit: async (name: string) => units.find((unit) => unit.name === name),
    projects: { list: async () => [] },
    secrets: { list: async () => [] },
    volumes: { list: async () => [] },
  });
}

async function clusterRunning(directory: string) {
  const { units } = await prepareFolder(clusterWith([]).context, directory);
  return clusterWith(units.map((unit) => ({ ...unit, folder: "shop" })));
}

it("takes over a single unit only if it has the folder's file", async () => {
  const other = clusterWith([{ name: "db.service", content: container("Volume=wiki:/data") }]);
  await expect(prepareFolder(other.context, folderWith(BLOG))).rejects.toThrow(
    "db.service was started singly",
  );

  const own = clusterWith([{ name: "db.service", content: container() }]);
  const { units } = await prepareFolder(own.context, folderWith(BLOG));
  expect(units.filter(({ known }) => known)).toMatchObject([{ name: "db.service" }]);
});

it("leaves the units of another directory with the same name alone", async () => {
  const { context } = await clusterRunning(folderWith(BLOG));
  const wiki = folderWith({ "wiki.container": container(), "db.container": container() });
  await expect(prepareFolder(context, wiki)).rejects.toThrow("and has units that");
  await expect(readDeployed(context.api, wiki)).rejects.toThrow("and has units that");
});

it("changes nothing from another checkout", async () => {
  const { context, printed } = await clusterRunning(folderWith(BLOG));
  const { units } = await prepareFolder(context, folderWith(BLOG));
  expect(units.filter(({ isEdited }) => isEdited)).toEqual([]);
  expect(printed.join()).toContain("is taken for a copy of");
});

it("removes a unit whose file has left the original directory", async () => {
  const directory = folderWith(BLOG);
  const { context } = await clusterRunning(directory);
  rmSync(join(directory, "db.container"));
  const { removed } = await prepareFolder(context, directory);
  expect(removed).toMatchObject([{ name: "db.service" }]);
});
