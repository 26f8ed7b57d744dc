import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { findConflict } from "./docker-writers.js";

const mounts = [{ source: tmpdir() }];
const footprint = { names: ["db"], sharers: ["samba"] };
const shop = { project: "shop", paths: [tmpdir()], volumes: ["logs"], footprint };

it.each([
  [{ name: "shop-db-2", project: "shop", mounts }, "error"],
  [{ name: "db", mounts }, "error"],
  [{ name: "db", mounts: [] }, "warning"],
  [{ name: "new", mounts }, "warning"],
  [{ name: "new", mounts: [{ source: "/absent", volume: "logs" }] }, "warning"],
  [{ name: "new", mounts: [] }, undefined],
  [{ name: "samba", mounts }, undefined],
])("rates %j beside a moved project as %s", async (container, severity) => {
  expect((await findConflict(container, shop))?.severity).toBe(severity);
});

it("lets other containers share the folder of a project that has not moved", async () => {
  const unmoved = { ...shop, footprint: undefined };
  expect(await findConflict({ name: "new", mounts }, unmoved)).toBeUndefined();
});
