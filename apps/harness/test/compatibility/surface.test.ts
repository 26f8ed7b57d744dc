import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { surfaceOf } from "./surface.js";

it("still has every export, command, flag and route of the first release", async () => {
  const fixture = join(import.meta.dirname, "fixtures/surface.txt");
  const released = readFileSync(fixture, "utf8").trimEnd().split("\n");
  expect(released.length).toBeGreaterThan(2_000);
  const current = new Set(await surfaceOf(REPOSITORY));
  expect(released.filter((line) => !current.has(line))).toEqual([]);
});
