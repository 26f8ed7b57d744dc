import { expect, it, vi } from "vitest";
import { NodeError } from "../errors.js";
import { Registration } from "./registration.js";

it.each([
  ["data-too-new", 0],
  ["update-conflict", 0],
  ["wrong-cluster", 1],
] as const)("after an offline start, %s abandons the units %i times", async (code, times) => {
  const error = new NodeError(code, "refused");
  const { signal } = new AbortController();
  const core = { signal, context: { adapted: { prepare: () => Promise.reject(error) } } };
  const units = { abandon: vi.fn() };
  const registration = new Registration(core, { signal }, { features: [] }, []);
  await expect(registration.completeLate({ units })).rejects.toBe(error);
  expect(units.abandon).toHaveBeenCalledTimes(times);
});
