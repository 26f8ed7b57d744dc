import { it } from "vitest";
import { expectNoLoss } from "./kills.js";

it("loses no acknowledged write and applies none twice in 12 kills", () => expectNoLoss(12));
