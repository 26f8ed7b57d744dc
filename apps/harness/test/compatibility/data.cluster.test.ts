import { describe } from "vitest";
import { RECORDED } from "./recorded/archive.js";
import { canOpenFixtures, LIMIT_MS } from "./recorded/expectations.js";
import { itOpensWhole } from "./recorded/open-directory.js";

// data.full.test.ts has all releases.
describe.runIf(canOpenFixtures).each([RECORDED[0], RECORDED.at(-1)])(
  "the data directory of %s",
  { timeout: LIMIT_MS },
  (version) => void itOpensWhole(version),
);
