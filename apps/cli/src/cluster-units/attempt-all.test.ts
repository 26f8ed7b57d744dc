import { ClientError } from "@flotilla/client";
import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { attemptAll } from "./attempt-all.js";

const NAMES = Array.from({ length: 100 }, (_, i) => `u${i}.service`);

/** Attempts that the test completes manually. */
function heldAttempts() {
  const ends = new Map<string, (how?: { error: unknown }) => void>();
  const order: string[] = [];
  const run = (name: string): Promise<void> =>
    new Promise((resolve, reject) => {
      order.push(name);
      ends.set(name, (how) => {
        ends.delete(name);
        if (how === undefined) resolve();
        else reject(how.error);
      });
    });
  return { run, ends, order };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it("processes units with bounded concurrency and reports them in order", async () => {
  const { context, printed } = contextOf({});
  const { run, ends, order } = heldAttempts();
  const all = attemptAll(context, NAMES, async (own, { name: { name } }) => {
    await run(name);
    own.warn(`asked for ${name}`);
    await own.outcomes.add({ unit: name, result: "triggered" }, `${name}\n`);
    return name;
  });
  while (order.length < NAMES.length || ends.size > 0) {
    await settled();
    expect(ends.size).toBeLessThanOrEqual(32);
    if (order.length < NAMES.length) expect(ends.size).toBeGreaterThan(1);
    // Complete the attempts in reverse order.
    for (const end of [...ends.values()].reverse()) end();
  }
  expect(await all).toEqual(NAMES);
  expect(printed).toEqual(NAMES.flatMap((name) => [`asked for ${name}`, name]));
});

it("waits for earlier attempts on the same unit or its template", async () => {
  const { context } = contextOf({});
  const { run, ends, order } = heldAttempts();
  const names = ["web@.service", "web@1.service", "web@2.service", "db.service", "db.service"];
  const all = attemptAll(context, names, (_, { name: { name } }) => run(name));
  await settled();
  expect(order).toEqual(["web@.service", "db.service"]);
  ends.get("web@.service")?.();
  await settled();
  expect(order.slice(2)).toEqual(["web@1.service", "web@2.service"]);
  for (const end of ends.values()) end();
  await settled();
  expect(order.slice(4)).toEqual(["db.service"]);
  ends.get("db.service")?.();
  await all;
});

it("starts no more attempts if no node answers, and reports those in progress", async () => {
  const { context } = contextOf({}, "json");
  const { run, ends, order } = heldAttempts();
  const seen: string[] = [];
  const own = {
    ...context,
    outcomes: {
      add: async ({ unit, result }: { unit: string; result: string }) =>
        void seen.push(`${unit} ${result}`),
    },
  };
  const all = attemptAll(own, NAMES, async (each, { name: { name } }) => {
    await run(name);
    await each.outcomes.add({ unit: name, result: "triggered" });
  });
  await settled();
  const begun = [...order];
  const error = new ClientError("unreachable", "cannot reach any node of the cluster");
  ends.get("u0.service")?.({ error });
  for (const end of ends.values()) end();
  await expect(all).rejects.toBe(error);
  expect(order).toEqual(begun);
  expect(seen).toEqual(begun.map((name, i) => `${name} ${i === 0 ? "failed" : "triggered"}`));
});
