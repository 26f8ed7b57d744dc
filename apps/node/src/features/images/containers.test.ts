import { expect, it, vi } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { Containers } from "./containers.js";

const content = `[Container]\nImage=localhost/app@sha256:${"a".repeat(64)}\n`;

/** Returns a function that prepares a container, and the fetches that this has begun. */
function setUp() {
  const fetches = [];
  const fetch = (_, { signal, onProgress }) =>
    new Promise((resolve, reject) => {
      fetches.push({ resolve, onProgress });
      signal.addEventListener("abort", () => reject(signal.reason));
    });
  const { hook } = new Containers({
    view: { units: new Map() },
    service: { run: async () => ({}) },
    local: { fetch, announce: async () => undefined },
    verifier: { check: async () => undefined },
    missing: [],
  });
  const prepare = (name) => {
    const [abort, progress] = [new AbortController(), vi.fn()];
    const { model } = parseUnit(`${name}.service`, content);
    const result = hook.prepare({ name, model, content, signal: abort.signal, progress }).then(
      () => "prepared",
      ({ message }) => message,
    );
    return { result, progress, stop: () => abort.abort(new Error("stopped")) };
  };
  return { fetches, prepare };
}

it("fetches an image once for containers that start together, and reports to each", async () => {
  const { fetches, prepare } = setUp();
  const [first, second, third] = ["a", "b", "c"].map(prepare);
  await vi.waitUntil(() => fetches.length > 0);
  fetches[0].onProgress({ type: "layer", digest: "d", status: "active", current: 1, total: 2 });
  expect(second.progress).toHaveBeenCalledWith(expect.stringContaining("50%"));
  third.stop();
  expect(await third.result).toBe("stopped");
  fetches[0].resolve();
  expect([await first.result, await second.result]).toEqual(["prepared", "prepared"]);
  expect(fetches).toHaveLength(1);
});

it("fetches again for the others if the first container is stopped", async () => {
  const { fetches, prepare } = setUp();
  const [first, second] = ["a", "b"].map(prepare);
  await vi.waitUntil(() => fetches.length > 0);
  first.stop();
  await vi.waitUntil(() => fetches.length > 1);
  fetches[1].resolve();
  expect([await first.result, await second.result]).toEqual(["stopped", "prepared"]);
});

it("never reports less of a pull than before", async () => {
  const { fetches, prepare } = setUp();
  const { progress } = prepare("a");
  await vi.waitUntil(() => fetches.length > 0);
  const report = (digest, status, current) =>
    fetches[0].onProgress({ type: "layer", digest, status, current, total: 100 });
  report("first", "active", 60);
  // The download is retried, and then another layer begins.
  report("first", "active", 10);
  report("second", "active", 0);
  report("second", "active", 80);
  report("first", "done", 0);
  const shown = progress.mock.calls.flatMap(([text]) => /(\d+)%/.exec(text)?.[1] ?? []);
  expect(shown.map(Number)).toEqual([60, 60, 60, 70, 90]);
});
