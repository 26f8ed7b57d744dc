import * as fc from "fast-check";
import { expect, it } from "vitest";
import { MachineCounts } from "./machine-counts.js";

it("matches a Map as counts grow to many machines and return to zero", async () => {
  const machines = fc.array(fc.integer({ min: 1, max: 40 }), { maxLength: 120 });
  await fc.assert(
    fc.property(machines, (came) => {
      const counts = new MachineCounts();
      const expected = new Map<number, number>();
      const change = (machines: readonly number[], by: 1 | -1): void => {
        for (const machine of machines) {
          counts.add(machine, by);
          expected.set(machine, (expected.get(machine) ?? 0) + by);
        }
        const all = Array.from({ length: 42 }, (_, machine) => machine);
        expect(all.map((machine) => counts.get(machine))).toEqual(
          all.map((machine) => expected.get(machine) ?? 0),
        );
      };
      change(came, 1);
      change(came.slice(0, -3), -1);
      change(came, 1);
      change(came.slice(-3), -1);
      change(came, -1);
    }),
    { numRuns: 50 },
  );
});
