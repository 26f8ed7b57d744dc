import { PATIENCE } from "@flotilla/test-support";
import { it } from "vitest";
import { chooseSeed } from "../../src/process/random.js";
import { canOperate, operate } from "./operate.js";

const { SEED, SEEDS = SEED === undefined ? "2" : "1", STEPS = "30" } = process.env;
const first = chooseSeed();
const seeds = Array.from({ length: Number(SEEDS) }, (_, i) => first + i);
const timeout = (5 + (Number(STEPS) || STEPS.split(",").length)) * 30_000 * PATIENCE;

it.runIf(canOperate).each(seeds)(
  `a random operator loses no data with SEED=%i STEPS=${STEPS}`,
  (seed) => operate(seed, STEPS),
  timeout,
);
