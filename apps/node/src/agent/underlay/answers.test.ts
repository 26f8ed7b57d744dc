import { expect, it } from "vitest";
import { Answers } from "./answers.js";

const START_MS = 1_800_000_000_000;

/** Gives one peer's counter at each time in seconds, and returns whether it answers then. */
function follow(handshakeAgeMs: number, ...samples: [seconds: number, bytes: number][]): boolean[] {
  const answers = new Answers();
  return samples.map(([seconds, receivedBytes]) => {
    const traffic = { endpoint: undefined, handshakeAt: START_MS - handshakeAgeMs, receivedBytes };
    const now = { monotonicMs: seconds * 1_000, epochMs: START_MS + seconds * 1_000 };
    return answers.update(new Map([["key", traffic]]), now).has("key");
  });
}

it("counts a peer from its first packet until it has been silent for 20 s", () => {
  const seen = follow(START_MS, [0, 0], [5, 92], [20, 92], [25, 92], [30, 124]);
  expect(seen).toEqual([false, true, true, false, true]);
});

it("takes over a recent session from the previous daemon, but not an old one", () => {
  expect(follow(100_000, [0, 500], [20, 500])).toEqual([true, false]);
  expect(follow(600_000, [0, 500])).toEqual([false]);
});

it("does not take the reset counter of a new link for an answer", () => {
  expect(follow(600_000, [0, 500], [5, 0])).toEqual([false, false]);
});
