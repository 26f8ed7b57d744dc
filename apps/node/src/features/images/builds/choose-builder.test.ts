import { expect, it } from "vitest";
import type { Records } from "../../../state/records.js";
import { chooseBuilder } from "./choose-builder.js";

const machine = (id: string, ...capabilities: string[]) =>
  ({ id, name: id, capabilities: ["containers", ...capabilities] }) as Records["machine"];
const offline = machine("b");
const connected = machine("c", "network");

it("gives a private build only to a machine with a container network", () => {
  const machines = [offline, connected];
  expect(chooseBuilder(machines, "c", {})).toBe("c");
  expect(chooseBuilder(machines, "other", {})).toBe("b");
  expect(chooseBuilder(machines, "b", { network: "private" })).toBe("c");
  expect(() => chooseBuilder([offline], "b", { network: "private" })).toThrow(
    "no machine offers one",
  );
});

it("prefers a machine with a container network for the default network, but needs none", () => {
  const bridge = { network: "private", bridged: true };
  expect(chooseBuilder([offline, connected], "b", bridge)).toBe("c");
  expect(chooseBuilder([offline], "b", bridge)).toBe("b");
});
