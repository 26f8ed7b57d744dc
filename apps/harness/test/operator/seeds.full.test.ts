import { PATIENCE } from "@flotilla/test-support";
import { byDepth, campaignSeed } from "@flotilla/test-support/campaign";
import { it } from "vitest";
import { canOperate, operate } from "./operate.js";

const usual = byDepth({ small: { seeds: "1", steps: "15" }, full: { seeds: "2", steps: "30" } });
const { SEED, SEEDS = SEED === undefined ? usual.seeds : "1", STEPS = usual.steps } = process.env;
const first = campaignSeed();
const seeds = Array.from({ length: Number(SEEDS) }, (_, i) => first + i);
const timeout = (5 + (Number(STEPS) || STEPS.split(",").length)) * 30_000 * PATIENCE;

it.runIf(canOperate).each(seeds)(
  `a random operator loses no data with SEED=%i STEPS=${STEPS}`,
  (seed) => operate(seed, STEPS),
  timeout,
);
