import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, it } from "vitest";
import { hasServers } from "../bases.js";
import { DIFFERENCES } from "./differences.js";
import { Reboots } from "./reboots.js";
import type { Observations, Place, Target } from "./targets.js";

/** The names of the files in scripts/. */
export const SCRIPTS = readdirSync(join(import.meta.dirname, "scripts")).map((file) =>
  file.slice(0, -3),
);
const TIMEOUT = { timeout: 1_200_000 };

const underDocker = (script: string): Observations =>
  JSON.parse(readFileSync(join(import.meta.dirname, "observed", `${script}.json`), "utf8"));

/** Declares a test for each script. Without a `place` of Flotilla, no difference from observed/ is allowed. */
export function compare(start: () => Promise<Target>, place?: Place, scripts = SCRIPTS): void {
  let target: Target;
  let reboots: Reboots | undefined;
  beforeAll(async () => {
    target = await start();
    await target.buildImage();
  }, TIMEOUT.timeout);
  afterAll(() => target?.[Symbol.asyncDispose]());

  it.for(scripts)("%s, and a reboot", TIMEOUT, async (script, { expect, onTestFailed, skip }) => {
    skip(script === "restore" && !hasServers, "needs redis-server");
    // `expect.poll` works only in a test.
    if (reboots === undefined) {
      reboots = new Reboots(target, place !== undefined);
      await reboots.prepare(expect);
    }
    await reboots.clear();
    const { seen, log } = await target.observe(script);
    onTestFailed(() => console.error(`Messages of ${script}:\n${log}`));
    const expected = underDocker(script);
    for (const { only = place, values } of place ? DIFFERENCES[script] : []) {
      for (const [label, value] of only === place ? Object.entries(values) : []) {
        // Docker's result is always right.
        if (seen[label] !== expected[label]) expected[label] = value;
      }
    }
    expect.soft(seen).toEqual(expected);
    await reboots.check(script, expect);
  });
}
