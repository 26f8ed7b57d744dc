import { expect, it } from "vitest";
import { stepLimits } from "./step-limits.js";

const MIB = 2 ** 20;

it.each([
  ["what is available, less the reserve", "auto", 1_200, undefined, 1_000],
  ["a minimum on a full machine", "auto", 210, undefined, 256],
  ["the option, even above what is available", 4_000 * MIB, 1_200, undefined, 4_000],
  ["its project's limit if that is lower", "auto", 1_200, 64 * MIB, 64],
  ["the machine's limit if its project's is higher", "auto", 1_200, 8_000 * MIB, 1_000],
] as const)("a build step gets %s", (_, option, available, memory, expected) => {
  const machine = { available: available * MIB, total: 2_000 * MIB };
  expect(stepLimits(option, machine, { memory })).toEqual({ memoryMaxBytes: expected * MIB });
});
