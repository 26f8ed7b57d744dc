import { expect, it } from "vitest";
import { parseForwarding } from "./port-forward.js";

it.each([
  ["15432:5432", 15_432, 5_432],
  ["5432", 5_432, 5_432],
  [":5432", 0, 5_432],
])("reads %s", (text, local, remote) => {
  expect(parseForwarding(text)).toEqual({ local, remote });
});

it.each(["", "0", "80:", "70000:80", "80:70000", "0.0.0.0:80:80", "53/udp"])(
  "refuses %j",
  (text) => {
    expect(() => parseForwarding(text)).toThrow("invalid ports");
  },
);
