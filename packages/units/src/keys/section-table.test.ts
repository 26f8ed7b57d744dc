import { expect, it } from "vitest";
import { SectionTable } from "./section-table.js";
import { SECTIONS } from "./sections.js";

it("reads the keys of a section only when it is used", () => {
  const unused = {
    get keys(): never {
      throw new Error("the keys were read");
    },
  };
  const table = new SectionTable({ ...SECTIONS, Socket: unused });
  expect(table.key("Service", "Restart")).toBeDefined();
  expect(table.rows("constructor")).toBeUndefined();
});

it("gives a key and its older spelling in another section one slot, whichever is used first", () => {
  const table = new SectionTable(SECTIONS);
  expect(table.slot("Unit", "StartLimitBurst")).toBeUndefined();
  const slot = table.rows("Service")?.keys.get("StartLimitBurst")?.slot;
  expect(slot).toBeDefined();
  expect(table.slot("Unit", "StartLimitBurst")).toBe(slot);
  expect(table.rows("Unit")?.keys.get("StartLimitBurst")?.slot).toBe(slot);
});
