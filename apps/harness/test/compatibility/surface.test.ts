import { beforeAll, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { RELEASES } from "./release.js";
import { recordedSurface, surfaceOf } from "./surface.js";

let current: Set<string>;
beforeAll(async () => {
  current = new Set(await surfaceOf(REPOSITORY));
});

it.each(RELEASES)("still has every export, command, flag and route of release %s", (release) => {
  const released = recordedSurface(release);
  expect(released.length).toBeGreaterThan(1_000);
  expect(released.filter((line) => !current.has(line))).toEqual([]);
});
