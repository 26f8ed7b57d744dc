import { it } from "vitest";
import { expectNoStop } from "./store-outage.js";

it("a store outage of three machine TTLs stops no unit", () => expectNoStop(15_000));
