import { expect, it } from "vitest";
import { openFeatures } from "./open-features.js";

it("opens a needed feature first and once, and keeps the listed order for hooks", async () => {
  const define = (name, needs = {}) => ({
    name,
    needs,
    open: async (_context, given) => ({ name, given }),
  });
  const keys = define("keys");
  const images = define("images", { keys });
  const closers = [];
  const features = await openFeatures([images, keys, define("pools", { keys })], {}, closers);

  expect(features.map(({ name }) => name)).toEqual(["images", "keys", "pools"]);
  expect(features[0].given.keys).toBe(features[1]);
  expect(features[2].given.keys).toBe(features[1]);
  expect(closers.map(({ what }) => what)).toEqual(["keys", "images", "pools"]);
});
