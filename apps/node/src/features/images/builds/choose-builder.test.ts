import { expect, it } from "vitest";
import type { Records } from "../../../state/records.js";
import { BUILD_OPTIONS, CONTEXT_CACHE, chooseBuilder } from "./choose-builder.js";

const machine = (id: string, ...capabilities: string[]) =>
  ({ id, capabilities: ["images", "containers", ...capabilities] }) as Records["machine"];
const old = machine("a", "network");
const offline = machine("b", BUILD_OPTIONS);
const current = machine("c", BUILD_OPTIONS, "network");

it("never gives a private build or named contexts to a machine that would ignore them", () => {
  const machines = [old, offline, current];
  expect(chooseBuilder(machines, "b", {})).toBe("b");
  expect(chooseBuilder(machines, "other", {})).toBe("a");
  expect(chooseBuilder(machines, "other", { contexts: { lib: "upload" } })).toBe("b");
  expect(chooseBuilder(machines, "b", { network: "private" })).toBe("c");
  expect(() => chooseBuilder([old, offline], "b", { network: "private" })).toThrow(
    "no machine offers one",
  );
});

it("never sends the changes of a context to a builder of an earlier release", () => {
  const request = { contextCache: { base: "1", keep: "2" } };
  expect(() => chooseBuilder([machine("a")], "x", request)).toThrow("keeps no build contexts");
  expect(chooseBuilder([machine("a")], "x", { contextCache: { keep: "2" } })).toBe("a");
  expect(chooseBuilder([machine("a", CONTEXT_CACHE)], "x", request)).toBe("a");
});
