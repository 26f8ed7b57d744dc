import { expect, it } from "vitest";
import type { Records } from "../../../state/records.js";
import { chooseBuilder } from "./choose-builder.js";

const machine = (id: string, ...capabilities: string[]) =>
  ({ id, name: id, capabilities: ["images", "containers", ...capabilities] }) as Records["machine"];
const old = machine("a", "network");
const offline = machine("b", "data-map");
const current = machine("c", "data-map", "network");

it("gives a private build only to a machine with a container network", () => {
  const machines = [offline, current];
  expect(chooseBuilder(machines, "c", {})).toBe("c");
  expect(chooseBuilder(machines, "other", {})).toBe("b");
  expect(chooseBuilder(machines, "b", { network: "private" })).toBe("c");
  expect(() => chooseBuilder([offline], "b", { network: "private" })).toThrow(
    "no machine offers one",
  );
});

it("prefers a machine with a container network for the default network, but needs none", () => {
  const bridge = { network: "private", bridged: true };
  expect(chooseBuilder([offline, current], "b", bridge)).toBe("c");
  expect(chooseBuilder([offline], "b", bridge)).toBe("b");
});

it("refuses a build that would go to a machine before 0.5.0", () => {
  expect(chooseBuilder([old, offline], "b", {})).toBe("b");
  expect(() => chooseBuilder([old, offline], "b", { network: "private" })).toThrow(
    "cannot build the image: a still runs a release before 0.5.0",
  );
});
