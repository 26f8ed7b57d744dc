import { describe, test } from "vitest";
import { BACKENDS } from "./backends.js";
import { contractTests } from "./contract.js";

const backends = BACKENDS.filter((name) => name !== "dockerd");

// A file without any test fails.
if (backends.length === 0) test.skip("no container can be made here", () => {});

describe.each(backends)("the container contract on %s", contractTests);
