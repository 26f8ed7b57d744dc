import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { refuseSecondOwner, sharingFindings } from "./sharing.js";

const ID = "0123456789abcdef";

async function start() {
  const cluster = await startBackupState();
  const known = { ...cluster, ...cluster.projects };
  async function deploy(project: string, label: string, path: string, target = "/data") {
    const name = `${project}.bind.${label}`;
    await cluster.put("owner", `unit/${project}-db`, { project });
    await cluster.unit(`${project}-db`, `Volume=${name}:${target}`);
    await cluster.put("volume", name, { machine: "m2", machineName: "m2", id: ID });
    await cluster.put("volumeCopy", `${name}@${ID}/m2`, { path });
  }
  const check = (project: string, path: string) => () =>
    refuseSecondOwner(known, project, "m2", path);
  return { ...cluster, deploy, check, codes: () => sharingFindings(known).map(({ code }) => code) };
}

it("refuses a directory that another project runs on, also after its folder was renamed", async () => {
  const { deploy, check, put } = await start();
  await deploy("album", "data", "/home/album/data");
  expect(check("photos", "/home/album/data")).toThrow("project album keeps its data there");
  check("photos", "/home/photos/data")();
  const moved = [{ unit: "album-db.service", destination: "/data", path: "/home/photos/data" }];
  await put("dataPlaces", "m2", { links: {}, moved });
  expect(check("photos", "/home/photos/data")).toThrow("project album keeps its data there");
});

it.each([
  ["lies outside the other's folder", "shop-data-0a1b2c", "/data"],
  ["is configuration", "data", "/etc/app"],
])("lets two projects write to a directory that %s", async (_, label, target) => {
  const { deploy, check, codes } = await start();
  await deploy("tool", label, "/home/shop/data", target);
  check("shop", "/home/shop/data")();
  await deploy("shop", "data", "/home/shop/data");
  expect(codes()).toEqual([]);
});

it("only reports projects that share a directory already", async () => {
  const { deploy, check, codes, put } = await start();
  for (const project of ["one", "two"]) {
    await deploy(project, "a-b-c14cdd", "/home/shop/a/b");
    await put("localPaths", `${project}/m2`, {
      composeFiles: [],
      directory: "/home/shop",
      mounts: [],
    });
  }
  check("two", "/home/shop/a/b")();
  expect(codes()).toEqual(["data-shared", "data-shared"]);
});
