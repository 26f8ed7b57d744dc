import { describe } from "vitest";
import { comparisonTests, SAMPLE } from "./comparison.js";
import { NO_SYSTEMD } from "./real-systemd.js";

describe.skipIf(NO_SYSTEMD)("compared with systemd", () => {
  comparisonTests(SAMPLE);
});
