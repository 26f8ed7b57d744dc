import { describe } from "vitest";
import { BACKENDS } from "./backends.js";
import { contractTests } from "./contract.js";

describe.runIf(BACKENDS.includes("dockerd"))("the container contract on dockerd", () =>
  contractTests("dockerd"),
);
