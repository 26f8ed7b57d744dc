import { it } from "vitest";
import { expectNoViolation } from "./short-run.js";

it("three members stay linearizable through 8 seconds of faults", () => expectNoViolation(8));
