import { describe, expect, it } from "vitest";
import { parseUnit } from "./unit-models.js";

const file = (options: string): string => `[Service]\nExecStart=/x\n[X-Fleet]\n${options}\n`;

describe("parseUnit", () => {
  it("parses a recent file once, and keeps only a few", () => {
    const first = parseUnit("a@1.service", file(""));
    expect(parseUnit("a@1.service", file(""))).toBe(first);
    expect(parseUnit("a@1.service", file("Global=true")).model?.fleet.global).toBe(true);
    for (let i = 2; i < 20; i++) {
      expect(parseUnit(`a@${i}.service`, file("")).model?.name.name).toBe(`a@${i}.service`);
    }
    expect(parseUnit("a@1.service", file(""))).not.toBe(first);
  });

  it("reads the scheduler's options beside fleet's", () => {
    const { model, placement, diagnostics } = parseUnit(
      "web@1.service",
      file("Conflicts=web@*\nCPU=0.5\nMemory=64M\nPriority=3"),
    );
    expect(diagnostics).toEqual([]);
    expect(model?.fleet.conflicts).toEqual(["web@*"]);
    expect(placement.requests).toEqual({ cpu: 500, memory: 64 * 1024 * 1024 });
    expect(placement.priority).toBe(3);
  });

  it("returns no model for an invalid option, and reports its location", () => {
    const { model, diagnostics } = parseUnit("web.service", file("CPU=lots"));
    expect(model).toBeUndefined();
    expect(diagnostics).toMatchObject([{ severity: "error", span: { start: { line: 4 } } }]);
  });
});
