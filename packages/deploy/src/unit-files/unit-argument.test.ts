import { expect, it } from "vitest";
import { unitArgument } from "./unit-argument.js";

it("tells a folder from a unit in that folder", () => {
  expect(() => unitArgument("shop/")).toThrow("shop/ names a folder, but this command takes units");
  expect(unitArgument("shop/db").name.name).toBe("db.service");
});
