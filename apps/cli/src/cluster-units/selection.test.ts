import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { Selection, withoutPatterns } from "./selection.js";

const KNOWN = ["db.service", "web@.service", "web@1.service", "web@22.service", "web.timer"].map(
  (name) => ({ name, desired: name === "db.service" ? "inactive" : "launched" }),
);

it.each([
  ["db", ["db.service"]],
  ["gone.service", ["gone.service"]],
  ["web@", ["web@1.service", "web@22.service"]],
  ["web@*", ["web@1.service", "web@22.service"]],
  ["web@?", ["web@1.service"]],
  ["*.timer", ["web.timer"]],
  ["[!w]*", ["db.service"]],
  ["folder/web@2*.service", ["web@22.service"]],
  ["x*", []],
])("%s means %j", (arg, units) => {
  expect(new Selection([arg]).among(KNOWN)).toEqual(units);
});

it("matches units added later, and events about a selected template", () => {
  const selection = new Selection(["web@", "db"]);
  expect(
    ["web@3.service", "db.service", "web@.service"].map((name) => selection.has(name)),
  ).toEqual([true, true, false]);
  expect(selection.concerns("web@.service")).toBe(true);
  expect(() => new Selection(["web@["])).toThrow('"web@[" is not a valid pattern');
});

it("expands patterns to units and leaves templates unchanged", async () => {
  const { context } = contextOf({ units: async () => KNOWN });
  const isMeant = ({ desired }: { readonly desired: string }): boolean => desired !== "inactive";
  const units = await withoutPatterns(context, ["web@", "web@*", "db*", "web@1.service"], {
    isMeant,
  });
  expect(units).toEqual(["web@", "web@1.service", "web@22.service"]);
  expect(context.failures).toMatchObject([
    { message: "none of the units that match db* is started" },
  ]);
});

it("fails for a pattern without a match, but not for a stop of units that are inactive", async () => {
  const { context } = contextOf({ units: async () => KNOWN });
  const options = { isMeant: () => false, isLowering: true };
  expect(await withoutPatterns(context, ["db*", "typo*"], options)).toEqual([]);
  expect(context.failures).toMatchObject([{ message: "no unit matches typo*" }]);
});
