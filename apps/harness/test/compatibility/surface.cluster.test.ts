import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { RELEASES } from "./release.js";
import { recordedSurface, surfaceOf } from "./surface.js";

// It imports the sources of both programs, which on a busy machine takes longer than a hook may.
const current = new Set(await surfaceOf(REPOSITORY));

it.each(RELEASES)("still has every export, command, flag and route of release %s", (release) => {
  const released = recordedSurface(release);
  expect(released.length).toBeGreaterThan(100);
  expect(released.filter((line) => !current.has(line))).toEqual([]);
});
