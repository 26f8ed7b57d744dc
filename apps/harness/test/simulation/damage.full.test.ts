import { expect, it } from "vitest";
import { DAMAGE_SCENARIO } from "./damage-scenario.js";
import { LIMIT, simulate } from "./spawn.js";

// Each of the daemon's kinds gets one of three treatments, while a day's sweeps run:
// - The records that the scenario's commands have made are damaged, and then repaired.
// - A kind with `dependants` in `damage-planted.ts` gets an unreadable record and valid ones that need it.
// - The other kinds in that file get only an unreadable record. Their features are mostly idle.
it("deletes nothing and opens no route, whichever kind of record is damaged", LIMIT, async () => {
  const { runs, text } = await simulate(["--no-shrink"], [DAMAGE_SCENARIO]);
  expect(runs, text).toHaveLength(1);
  const [{ commands, failures, skipped }] = runs;
  expect.soft(commands.filter(({ succeeded }) => !succeeded)).toEqual([]);
  expect.soft(failures).toEqual([]);
  expect(skipped).toEqual([]);
});
