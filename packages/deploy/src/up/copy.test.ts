import { expect, it } from "vitest";
import { planImages } from "../images/plan-images.js";
import { imagesOf } from "./copy.js";

const TAG = "registry.test/app:1";

it.each([
  ["shop", []],
  ["other", ["pull"]],
  [undefined, ["pull"]],
])("pulls a tag that only shop has, for a copy of %s: %j", async (source, expected) => {
  const list = async ({ project }) => [
    { digest: "sha256:1", tags: project === "shop" ? [TAG] : [], machines: ["m1"] },
  ];
  const images = await imagesOf({ images: { list } }, "try", source);
  const services = [{ service: "app", image: { reference: TAG, policy: "missing" } }];
  expect(planImages(services, images, {}).map(({ action }) => action)).toEqual(expected);
});
