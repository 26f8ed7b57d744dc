import { isLinearizable } from "@flotilla/raft/testing";
import { expect, it } from "vitest";
import { registerModel } from "./register-traffic.js";

const put = { type: "put", value: "1" } as const;
const get = { type: "get" } as const;

it("accepts a read that overlaps a write, and one after it", () => {
  const history = [
    { call: 0, return: 10, input: put, output: null },
    { call: 1, return: 2, input: get, output: null },
    { call: 3, return: 4, input: get, output: "1" },
  ];
  expect(isLinearizable(registerModel, history)).toBe(true);
});

it("refuses a stale read", () => {
  const history = [
    { call: 0, return: 1, input: put, output: null },
    { call: 2, return: 3, input: get, output: null },
  ];
  expect(isLinearizable(registerModel, history)).toBe(false);
});

it("refuses a swap that two clients won", () => {
  const swap = (value: string) => ({ type: "swap" as const, from: null, value });
  const history = [
    { call: 0, return: 9, input: swap("a"), output: true },
    { call: 1, return: 8, input: swap("b"), output: true },
  ];
  expect(isLinearizable(registerModel, history)).toBe(false);
});

it("lets a write of unknown outcome take effect late, or never", () => {
  const unknown = { call: 0, return: Number.POSITIVE_INFINITY, input: put, output: null };
  const read = (output: string | null, call: number) => ({
    call,
    return: call,
    input: get,
    output,
  });
  expect(isLinearizable(registerModel, [unknown, read(null, 5), read("1", 6)])).toBe(true);
  expect(isLinearizable(registerModel, [unknown, read("1", 5), read(null, 6)])).toBe(false);
});
