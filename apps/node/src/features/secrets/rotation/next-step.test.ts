import * as fc from "fast-check";
import { expect, it } from "vitest";
import { nextKeyStep } from "./next-step.js";

const event = fc.record({
  type: fc.constantFrom("step", "step", "sync", "sync", "toggle"),
  at: fc.nat(2),
});

it("switches only to a key that two managers have, and finishes once faults end", async () => {
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 60 }), (events) => {
      const all = ["a", "b", "c"].map((id) => ({ id, up: true, keyId: "old", otherKeyIds: [] }));
      let record = { id: "old", rotation: { phase: "distribute", startedAt: 0 } };
      let created = 0;
      const running = () => all.filter(({ up }) => up);
      const has = (one, key) => one.keyId === key || one.otherKeyIds.includes(key);
      const actions = {
        toggle(one) {
          one.up = !one.up;
        },
        sync(one) {
          for (const key of [record.id, record.rotation?.next]) {
            if (running().some((each) => has(each, key))) one.otherKeyIds.push(key);
          }
          if (has(one, record.id)) one.keyId = record.id;
        },
        step(one) {
          const step = nextKeyStep({ record, managers: running(), copies: 2 });
          if (step.type === "create") {
            const next = `new-${++created}`;
            one.otherKeyIds.push(next);
            record = { ...record, rotation: { ...record.rotation, next } };
          } else if (step.type === "switch") {
            ({ record } = step);
            expect(all.filter((each) => has(each, record.id)).length).toBeGreaterThan(1);
            expect(running().filter((each) => !has(each, record.id))).toEqual([]);
          } else if (step.type === "reencrypt") {
            expect(running().filter(({ keyId }) => keyId === "old")).toEqual([]);
            record = { ...record, rotation: undefined };
          }
        },
      };
      for (const { type, at } of events) {
        if (type === "toggle" || all[at].up) actions[type](all[at]);
      }
      for (const one of all) one.up = true;
      for (let round = 0; round < 4; round++) {
        all.forEach(actions.sync);
        actions.step(all[0]);
      }
      expect(record).toEqual({ id: expect.stringMatching(/^new/), retired: ["old"] });
    }),
    { seed: 37, numRuns: 500 },
  );
});
