import { expect, it } from "vitest";
import { suits } from "./suits.js";

it("a service that needs a capability suits the machines that have it", () => {
  const services = [{ content: "[X-Fleet]\nMachineMetadata=flotilla.host-pid=yes\n" }];
  expect(suits({ capabilities: ["containers", "host-pid"] }, services)).toBe(true);
  expect(suits({ capabilities: ["containers"] }, services)).toBe(false);
});
