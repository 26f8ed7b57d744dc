import { getEventListeners } from "node:events";
import { describe, expect, it } from "vitest";
import { abortable } from "./signals.js";

describe("abortable", () => {
  it("settles as the work does, and leaves no listener", async () => {
    const { signal } = new AbortController();
    expect(await abortable(Promise.resolve(1), signal)).toBe(1);
    await expect(abortable(Promise.reject(new Error("no")), signal)).rejects.toThrow("no");
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });

  it("rejects with the signal's reason while the work continues", async () => {
    const controller = new AbortController();
    const waiting = abortable(new Promise(() => {}), controller.signal);
    controller.abort("stop");
    await expect(waiting).rejects.toBe("stop");
  });

  it("prefers an earlier abort, and handles the failure of the work", async () => {
    const failure = () => new Error("cancelled");
    const waiting = abortable(Promise.reject(new Error("late")), AbortSignal.abort(), failure);
    await expect(waiting).rejects.toThrow("cancelled");
  });
});
