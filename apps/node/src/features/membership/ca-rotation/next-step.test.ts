import * as fc from "fast-check";
import { expect, it } from "vitest";
import { nextCaStep, STEP_OF } from "./next-step.js";

/** The CAs that a machine trusts after a step, and the one that has signed its certificate. */
const FILES = {
  none: { trusts: ["old"], certificate: "old" },
  trust: { trusts: ["old", "new"], certificate: "old" },
  issue: { trusts: ["old", "new"], certificate: "new" },
  retire: { trusts: ["new"], certificate: "new" },
};

const event = fc.record({
  type: fc.constantFrom("follow", "follow", "follow", "decide", "decide", "toggle", "renew"),
  at: fc.nat(2),
  request: fc.constantFrom(undefined, "proceed", "proceed", "force"),
});

it("keeps running machines connected, and locks nobody out unless forced", async () => {
  const reached = new Set();
  await fc.assert(
    fc.property(fc.array(event, { minLength: 80, maxLength: 120 }), (events) => {
      const machines = ["a", "b", "c"].map((name) => ({ name, isUp: true, canFollow: true }));
      let phase = "trust";
      let oldContexts = 1;
      for (const { type, at, request } of events) {
        const machine = machines[at];
        if (type === "toggle") machine.isUp = !machine.isUp;
        // A machine that the others no longer accept catches up before it registers.
        const catchesUp = type === "toggle" && phase !== "trust";
        if ((type === "follow" || catchesUp) && machine.isUp) machine.step = STEP_OF[phase];
        if (type === "renew" && phase === "contexts") oldContexts = 0;
        if (type === "decide") {
          const { enter } = nextCaStep({ phase, machines, oldContexts, request });
          if (enter === "issue" && request !== "force") {
            expect([request, oldContexts]).toEqual(["proceed", 0]);
            expect(machines.filter(({ step }) => step === undefined)).toEqual([]);
          }
          phase = enter ?? phase;
        }
        const running = machines
          .filter(({ isUp }) => isUp)
          .map(({ step }) => FILES[step ?? "none"]);
        for (const { trusts } of running) {
          expect(running.filter(({ certificate }) => !trusts.includes(certificate))).toEqual([]);
          if (phase === "done") expect(trusts).toEqual(["new"]);
        }
        reached.add(phase);
      }
    }),
    { seed: 37, numRuns: 100 },
  );
  expect(reached.size).toBe(5);
});

it("waits for a running machine that cannot follow, even if forced", () => {
  const machines = [{ name: "old", isUp: true, canFollow: false, step: undefined }];
  expect(nextCaStep({ phase: "contexts", machines, oldContexts: 0, request: "force" })).toEqual({
    blockers: [{ name: "old", reason: "too-old" }],
  });
});
