import { expect, it } from "vitest";
import { imageVersionName } from "./image-version.js";

const image = (digest, version) => ({ service: "web", image: "shop", digest, version });
const BUILT = Date.UTC(2030, 0);

it.each([
  [{ label: "1.2", createdAt: BUILT }, { label: "1.1" }, "1.2"],
  [{ label: "22.04", createdAt: BUILT }, { label: "22.04" }, `built ${BUILT}`],
  [{ createdAt: BUILT }, { createdAt: BUILT }, undefined],
  [{ createdAt: 0 }, {}, undefined],
  [undefined, {}, undefined],
])("names %j beside %j", (own, other, expected) => {
  const all = [image("a", own), image("a", own), image("b", other)];
  expect(imageVersionName(all[0], all, String)).toBe(expected);
});
