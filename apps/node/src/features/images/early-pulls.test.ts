import { pino } from "pino";
import { expect, it, vi } from "vitest";
import { copyName } from "./catalog.js";
import { EarlyPulls } from "./early-pulls.js";

vi.mock("./pins.js", () => ({
  pinnedImages: (content) => new Map(content.split(" ").map((digest) => [digest, digest])),
}));

it("holds a stop back until each image has arrived or failed, and fetches it once", async () => {
  const imageCopy = new Map([[copyName("a", "m2"), { value: {} }]]);
  const rejections = new Map();
  const fetch = vi.fn((_, digest) => new Promise((_, reject) => rejections.set(digest, reject)));
  const { signal } = new AbortController();
  const log = pino({ enabled: false });
  const pulls = new EarlyPulls({ view: { records: { imageCopy } }, fetch, signal, log });
  expect([pulls.isDone("m2", "a"), pulls.isDone("m2", "a b c")]).toEqual([true, false]);

  imageCopy.set(copyName("b", "m2"), { value: {} });
  expect(pulls.isDone("m2", "a b c")).toBe(false);
  rejections.get("c")(new Error("no space left"));
  await expect.poll(() => pulls.isDone("m2", "a b c")).toBe(true);
  expect(fetch.mock.calls.map(([, digest]) => digest)).toEqual(["b", "c"]);
});
