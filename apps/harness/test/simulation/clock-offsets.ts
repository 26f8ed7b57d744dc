// The computers of a scenario disagree about the date.
import { Random } from "./kernel/random.js";
import type { Scenario } from "./scenario.js";

/** The manual lets machines differ by five minutes, and two of them may err in opposite directions. */
const MACHINE_MS_MAX = 145_000;
const CLIENT_MS_MAX = 12 * 3_600_000;
const OFFSET_MS_MIN = 2_000;
/** Separates this stream from those of the scenario and of its run. */
const STREAM = 0x636c6f63;

/** Each order of magnitude is equally likely, and so is each direction. */
function drawOffset(random: Random, maxMs: number): number {
  const sizeMs = OFFSET_MS_MIN * (maxMs / OFFSET_MS_MIN) ** random.next();
  return Math.round(sizeMs) * random.pick([-1, 1]);
}

/**
 * Returns how far each computer's clock is ahead, in milliseconds by its name. The first machine has
 * the simulation's own date, and so has any other computer that is not listed.
 */
export function clockOffsetsOf(scenario: Scenario): Readonly<Record<string, number>> {
  if (scenario.clockOffsetsMs !== undefined) return scenario.clockOffsetsMs;
  const random = new Random(scenario.seed ^ STREAM);
  const offsets = { laptop: drawOffset(random, CLIENT_MS_MAX) };
  for (let number = 2; number <= scenario.machines; number++) {
    offsets[`m${number}`] = drawOffset(random, MACHINE_MS_MAX);
  }
  return offsets;
}
