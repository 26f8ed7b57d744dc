import { expect, it } from "vitest";
import { container, folderWith } from "../../../test/folder.js";
import { folderCluster } from "../../../test/folder-cluster.js";

function application(name: string, more = ""): string {
  const file = container(`Volume=data.volume:/data\n${more}`);
  return folderWith({ [`${name}.container`]: file, "data.volume": "[Volume]\n" }, name);
}

async function clusterWithWiki() {
  const cluster = folderCluster();
  const wiki = application("wiki");
  await cluster.deploy(wiki);
  return { ...cluster, wiki };
}

it("refuses the volume of a copied folder, unless it is declared as shared", async () => {
  const { deploy, wiki, output } = await clusterWithWiki();
  await expect(deploy(application("copy"))).rejects.toThrow(
    /copy.container:3:.*holds the data of wiki.service.*\n.*SharedVolume=data/,
  );

  await deploy(application("copy", "[X-Folder]\nSharedVolume=other data"));
  expect(await deploy(wiki)).toEqual([]);
  expect(output()).toBe("");
});

it("keeps a destroyed folder's volume for that folder", async () => {
  const { deploy, destroy, wiki, output } = await clusterWithWiki();
  destroy(wiki);
  await expect(deploy(application("blog"))).rejects.toThrow("config rm wiki.data.folder-volume");
  await deploy(wiki);
  expect(output()).toBe("");
});

it("forgets the owner of a volume that was deleted", async () => {
  const { deploy, destroy, wiki, state } = await clusterWithWiki();
  destroy(wiki);
  state.volumes = [];
  await deploy(application("blog"));
  await expect(deploy(wiki)).rejects.toThrow("holds the data of blog.service");
});

it("refuses a volume that another folder's unit has yet to create", async () => {
  const { deploy, state } = await clusterWithWiki();
  state.volumes = [];
  await expect(deploy(application("blog"))).rejects.toThrow("holds the data of wiki.service");
});

it("takes a restored volume over, and says so", async () => {
  const { deploy, state, output } = folderCluster();
  state.volumes.push({ name: "data" });
  await deploy(application("wiki"));
  expect(output()).toContain("takes over the existing volume data");
});

it("keeps the sharing of folders that have no records, also after one is destroyed", async () => {
  const { deploy, destroy, put, wiki, state, output } = await clusterWithWiki();
  state.configs.clear();
  put("blog.service", container("Volume=data:/data"), { folder: "blog" });
  expect(await deploy(wiki)).toEqual([]);
  destroy(wiki);
  await deploy(wiki);
  expect(output()).toBe("");
});

it("refuses the volume of a template, whose instances would share it", async () => {
  const { deploy } = await clusterWithWiki();
  const files = { "w@.container": container("Volume=data:/data\nVolume=own-%i:/own") };
  await expect(deploy(folderWith(files))).rejects.toThrow("w@.container:3:");
});
