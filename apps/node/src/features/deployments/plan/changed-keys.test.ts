import { readDefinition, repin, withPodContainers } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { parseUnit } from "../../../state/units/unit-models.js";
import { hasNewImage } from "./changed-keys.js";

const [OLD, NEW] = ["1", "2"].map((digit) => `sha256:${digit.repeat(64)}`);
const TAGS = ["stable", "canary"];
const POD = withPodContainers(
  "[Pod]\n",
  TAGS.map((tag) => ({
    file: `${tag}.container`,
    content: `[Container]\nImage=app:${tag}\nPod=shop.pod\n`,
  })),
);
const members = parseUnit("shop-pod.service", POD).model.pod.containers;
const pinned = ([stable, canary]) =>
  repin(readDefinition("shop-pod.service", POD), {
    "image:docker.io/library/app:stable": stable,
    "image:docker.io/library/app:canary": canary,
  });

it.each([
  ["both tags keep their images", [OLD, NEW], false],
  ["a tag moves to the other container's image", [NEW, NEW], true],
  ["the tags swap their images", [NEW, OLD], true],
])("compares each image of a pod with its own pin if %s", (_, digests, isNew) => {
  const stored = pinned([OLD, NEW]);
  const state = { digestOf: (image) => digests[TAGS.indexOf(image.split(":")[1])] };
  expect(hasNewImage({ members }, stored, state)).toBe(isNew);
  expect(hasNewImage({ isRestored: true, definition: pinned(digests) }, stored, state)).toBe(isNew);
});
