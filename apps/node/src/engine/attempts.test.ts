import { pino } from "pino";
import { expect, it } from "vitest";
import { Attempts } from "./attempts.js";

it("retries failed items with backoff, without blocking other items", async () => {
  let now = 0;
  const attempts = new Attempts("handle", pino({ level: "silent" }), () => now);
  let tried: string[] = [];
  let isBroken = true;
  const round = async (...names: string[]) => {
    tried = [];
    const wait = await attempts.each(names, async (name) => {
      tried.push(name);
      if (name === "b" && isBroken) throw new Error("refused");
      return name === "c" ? 5_000 : undefined;
    });
    return { tried, wait };
  };
  expect(await round("a", "b", "c")).toEqual({ tried: ["a", "b"], wait: 0 });
  expect(await round("a", "b", "c")).toEqual({ tried: ["a", "c"], wait: 1_000 });
  now = 1_000;
  expect(await round("b")).toEqual({ tried: ["b"], wait: 0 });
  expect(await round("b")).toEqual({ tried: [], wait: 2_000 });
  // Backoff resets for an item that disappeared or succeeded.
  await round("a");
  expect((await round("b")).tried).toEqual(["b"]);
  now = 10_000;
  isBroken = false;
  expect(await round("b")).toEqual({ tried: ["b"], wait: undefined });
});
