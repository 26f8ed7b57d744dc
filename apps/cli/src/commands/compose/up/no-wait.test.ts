import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { checkOptions, withWaitSetting } from "../../../projects/up/options.js";
import { WaitHint } from "./wait-hint.js";

it.each([
  [{}, undefined, undefined],
  [{ detach: true }, "", undefined],
  [{ wait: false }, undefined, false],
  [{}, "false", false],
  [{}, "0", false],
  [{ wait: true }, "false", true],
  [{ wait: false }, "true", false],
])("with %j and FLOTILLA_WAIT=%s, sets wait to %s", (options, setting, wait) => {
  expect(withWaitSetting(options, { FLOTILLA_WAIT: setting }).wait).toBe(wait);
});

it("refuses a setting that it does not understand", () => {
  expect(() => withWaitSetting({}, { FLOTILLA_WAIT: "never" })).toThrow(
    'FLOTILLA_WAIT: "never" is neither true nor false',
  );
});

it("refuses --no-wait in the foreground, and ignores the setting there", () => {
  const foreground = { exitCodeFrom: "test" };
  expect(() => checkOptions({ ...foreground, wait: false })).toThrow(
    "cannot be used with --no-wait",
  );
  expect(withWaitSetting(foreground, { FLOTILLA_WAIT: "false" })).toEqual(foreground);
});

describe("the hint", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** Returns the hints of an `up` whose database has each of these statuses for six seconds. */
  function hintsFor(statuses, { options = {}, condition = "started", terminal = true } = {}) {
    const lines = [];
    const needed = condition === "started" ? [] : ["db"];
    using hint = new WaitHint(
      { note: (line) => lines.push(line), output: { terminal } },
      needed,
      options,
    );
    for (const status of statuses) {
      hint.observe({ phase: "running", containers: [{ service: "db", status }] });
      vi.advanceTimersByTime(6_000);
    }
    return lines;
  }
  const LONG = ["starting", "starting"];

  it("names the option once in a long wait", () => {
    expect(hintsFor([...LONG, "restarting", ...LONG])).toEqual([
      expect.stringMatching(/--no-wait/),
    ]);
  });

  it("is left out in a script", () => {
    expect(hintsFor(LONG, { terminal: false })).toEqual([]);
  });

  it("is left out if the wait is short, asked for, or needed by another service", () => {
    expect(hintsFor(["pending", "starting", "healthy"])).toEqual([]);
    expect(hintsFor(LONG, { options: { wait: true } })).toEqual([]);
    expect(hintsFor(LONG, { options: { wait: false } })).toEqual([]);
    expect(hintsFor(LONG, { condition: "healthy" })).toEqual([]);
  });
});
