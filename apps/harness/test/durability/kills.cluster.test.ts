import { it } from "vitest";
import { expectNoLoss } from "./kills.js";

it("loses no acknowledged write and applies none twice in 4 kills", () => expectNoLoss(4));
