import { expect, it } from "vitest";
import { LIMIT, simulate } from "./spawn.js";

it("keeps its promises with new seeds, for ten minutes of CPU time", LIMIT, async () => {
  const { status, text } = await simulate(["--seconds=600"]);
  expect(status, text).toBe(0);
});
