import type { Client, DesiredState, UnitStateInfo } from "@flotilla/client";
import { expect, it } from "vitest";
import { skipSleeps } from "../../test/skip-sleeps.js";
import type { Context } from "../command-context.js";
import { poll, untilEverywhere, type WaitOptions } from "./wait.js";

// These tests count polls, not elapsed time.
skipSleeps();

/**
 * Waits for a condition that holds after `looks` polls, with `steps` progress steps. Returns the
 * poll count.
 */
async function looksUntil(looks: number, steps: number, options: WaitOptions): Promise<number> {
  let look = 0;
  const done = poll({ note: () => undefined } as unknown as Context, "it", options, async () => {
    look++;
    return look === looks
      ? { value: look }
      : { waiting: `step ${Math.floor((look * steps) / looks)}` };
  });
  return done.catch(() => -look);
}

it("keeps waiting while there is progress", async () => {
  expect(await looksUntil(2_000, 10, {})).toBe(2_000);
  expect(await looksUntil(2_000, 1, {})).toBeGreaterThan(-300);
  expect(await looksUntil(2_000, 1, {})).toBeLessThan(0);
});

it("has no limit with 0 attempts, and otherwise the one that was given", async () => {
  expect(await looksUntil(2_000, 1, { attempts: 0 })).toBe(2_000);
  expect(await looksUntil(2_000, 2_000, { attempts: 7 })).toBe(-7);
});

it("gives up at the deadline despite progress, with exit code 124", async () => {
  const wait = (options: WaitOptions): Promise<unknown> =>
    poll({ note: () => undefined } as unknown as Context, "it", options, async () => {
      return { waiting: `since ${performance.now()}` };
    });
  const late = { code: "timeout", exitCode: 124 };
  await expect(wait({ deadline: performance.now() + 20 })).rejects.toMatchObject(late);
  // It still polls once.
  await expect(wait({ deadline: 0 })).rejects.toThrow(/since \d/);
  await expect(wait({ attempts: 3 })).rejects.toMatchObject({ exitCode: 1 });
  // The limit that was reached determines the error.
  await expect(wait({ attempts: 0, deadline: 0 })).rejects.toMatchObject(late);
});

it("exits with 130 on SIGINT, even if no node answers", async () => {
  const never = poll({ note: () => undefined } as unknown as Context, "it", {}, async () => {
    setImmediate(() => process.emit("SIGINT"));
    return new Promise<never>(() => undefined);
  });
  await expect(never).rejects.toMatchObject({ code: "interrupted", exitCode: 130 });
  expect(process.listenerCount("SIGINT")).toBe(0);
});

/** Waits for a global unit eligible for a and b. Returns its machines and the poll count. */
async function everywhere(
  desired: DesiredState,
  looks: readonly (readonly Partial<UnitStateInfo>[])[],
): Promise<{ readonly targets: (string | undefined)[]; readonly look: number }> {
  let look = 0;
  const api = {
    unit: async () => ({ hash: "new", states: looks[look++] }),
    explain: async () => ({
      machines: ["a", "b", "c"].map((machine) => ({ machine, fits: machine !== "c" })),
    }),
  } as unknown as Client;
  const context = { api, note: () => undefined } as unknown as Context;
  const units = await untilEverywhere(context, "web.service", desired, { attempts: looks.length });
  return { targets: units.map(({ target }) => target), look };
}

it("waits for a global unit on every machine that fits", async () => {
  const on = (machine: string, more: Partial<UnitStateInfo> = {}): Partial<UnitStateInfo> => ({
    machine,
    hash: "new",
    active: "active",
    launched: true,
    ...more,
  });
  const idle = { active: "inactive", launched: false };
  const started = [
    [],
    [on("a")],
    [on("a"), on("b", { hash: "old" })],
    [on("a"), on("b", idle)],
    // A unit that exited immediately also counts as started.
    [on("a"), on("b", { active: "inactive" })],
  ];
  expect(await everywhere("launched", started)).toEqual({ targets: ["a", "b"], look: 5 });
  const loaded = [[on("a", idle)], [on("a", idle), on("b", idle)]];
  expect(await everywhere("loaded", loaded)).toEqual({ targets: ["a", "b"], look: 2 });
  const unloaded = [[on("a"), on("c")], [on("c")], []];
  expect(await everywhere("inactive", unloaded)).toEqual({ targets: [undefined], look: 3 });
});
