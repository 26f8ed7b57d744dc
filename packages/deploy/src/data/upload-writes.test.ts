import { expect, it } from "vitest";
import { checkUploadWrites } from "./upload-writes.js";

const WEB = { service: "web", unit: "shop-web@.service", files: [{ origin: "./site" }] };

/** Checks an edit of an upload that `web` can write to. m1 has a written copy, and m2 does not answer. */
async function check(targets: (string | undefined)[], earlier = "upload") {
  async function uploadWrites({ machine, uploads: [upload] }) {
    if (machine === "m2") throw new Error("cannot reach m2");
    const files = [{ path: "index.html", sha256: "written", uploaded: "first" }];
    return [{ upload, directory: "/cache/copy", unit: "shop-web@1.service", files }];
  }
  const instances = targets.map((target, i) => ({ name: `shop-web@${i + 1}.service`, target }));
  const facts = {
    project: "shop",
    machines: ["m1", "m2"].map((id) => ({ id, name: id })),
    units: [{ name: WEB.unit }, { name: "shop-db@1.service", target: "m2" }, ...instances],
    states: [],
  };
  const bind = {
    shown: "./site",
    source: "/nonexistent/site",
    treatment: "upload",
    earlier,
    services: ["web"],
    mounts: [{ service: "web", target: "/site" }],
  };
  const context = { api: { volumes: { uploadWrites } } };
  const cluster = { facts, source: { terms: {} } };
  const { consequences } = await checkUploadWrites(context, [WEB], [bind], () => true, cluster);
  return consequences.map(({ name }) => name);
}

it("does not need a machine that has no container of the service", async () => {
  expect(await check(["m1"])).toEqual(["overwritten-data:./site"]);
});

it("does not need every machine for a first deployment", async () => {
  expect(await check([], "new")).toEqual(["overwritten-data:./site"]);
});

it.each([
  ["runs there", ["m1", "m2"]],
  ["has a container without a machine", ["m1", undefined]],
  ["is down", []],
])("needs a machine's answer if the service %s", async (_, targets) => {
  await expect(check(targets)).rejects.toThrow("cannot reach m2");
});
