import { it } from "vitest";
import { expectNoStop } from "./store-outage.js";

it("a store outage of twelve machine TTLs stops no unit", () => expectNoStop(60_000));
