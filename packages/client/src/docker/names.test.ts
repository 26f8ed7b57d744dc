import { createHash } from "node:crypto";
import { expect, it } from "vitest";
import { dockerContainers, matchContainers } from "./index.js";

it("finds a container by the ID that the CLI of 0.5.0 prints", () => {
  const compose = { project: "shop", service: "web" };
  const unit = { name: "shop-web@1.service", hash: "a", generation: 7, description: "", compose };
  const all = dockerContainers(unit, []);
  const released = createHash("sha256").update("shop-web@1.service a ").digest("hex");

  expect(all[0].id).not.toBe(released);
  expect(matchContainers(all, released)).toEqual(all);
  expect(matchContainers(all, released.slice(0, 12))).toEqual(all);
});
