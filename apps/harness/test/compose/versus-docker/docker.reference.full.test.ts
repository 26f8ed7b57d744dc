// Confirms that observed/ has Docker's results.
import { dockerUnavailable } from "@flotilla/test-support";
import { describe } from "vitest";
import { compare } from "./compare.js";
import { Target } from "./targets.js";

describe.skipIf(dockerUnavailable())("Docker Compose", () => compare(Target.docker));
