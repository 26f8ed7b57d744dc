import { expect, it } from "vitest";
import { atomicLines } from "./atomic-lines.js";

const WHOLE = { revision: 4, kept: [] };
const PARTIAL = { revision: 4, kept: [{ service: "db", reason: "web needs it" }] };

it.each([
  [undefined, undefined, /^$/],
  [WHOLE, { phase: "done" }, /^Project shop runs revision 4 again/],
  [
    PARTIAL,
    { phase: "done", revision: 6 },
    /partly rolled back.*\ndb was not rolled back, because web needs it$/,
  ],
  [PARTIAL, { phase: "done" }, /^Project shop was not rolled back\.\ndb was not rolled back/],
  [
    WHOLE,
    { phase: "failed", failure: { message: "no image" } },
    /^The rollback .* failed: no image$/,
  ],
  [{ kept: [], reason: "it is new" }, undefined, /^Project shop was not rolled back: it is new$/],
])("describes %j after the rollback %j", (undo, rollback, expected) => {
  expect(atomicLines({ project: "shop", undo, services: [] }, rollback).join("\n")).toMatch(
    expected,
  );
});

it("counts a service that has returned by itself", () => {
  const failed = { project: "shop", undo: PARTIAL, services: [{ state: "reverted" }] };
  expect(atomicLines(failed, { phase: "done" })[0]).toContain("was partly rolled back");
});
