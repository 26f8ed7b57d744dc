import { describe, expect, it } from "vitest";
import { loadUnit } from "../model/load.js";
import { parseUnitFile } from "../syntax/parse.js";
import type { UnitModel } from "../types.js";
import { checkOrder } from "./check-order.js";
import { dependencyGraph, formatDot, orderingCycles } from "./graph.js";

function target(name: string, body: string): UnitModel {
  return loadUnit(name, parseUnitFile(`[Unit]\n${body}`)).unit!;
}

describe("the dependency graph", () => {
  it("has an edge for each dependency and triggered unit", () => {
    const timer = loadUnit("t.timer", parseUnitFile("[Timer]\nOnCalendar=daily\n")).unit!;
    const graph = dependencyGraph([target("a.target", "Wants=b.target\nAfter=b.target\n"), timer]);
    expect(graph.units).toEqual(["a.target", "b.target", "t.service", "t.timer"]);
    expect(graph.edges.map(({ from, kind, to }) => `${from} ${kind} ${to}`)).toEqual([
      "a.target wants b.target",
      "a.target after b.target",
      "t.timer triggers t.service",
    ]);
    expect(formatDot(graph)).toContain('"a.target" -> "b.target" [color="green" label="after"]');
  });

  it("reports one shortest cycle per component, and ignores self-dependencies", () => {
    const graph = dependencyGraph([
      target("a.target", "After=b.target\n"),
      target("b.target", "After=c.target d.target\n"),
      target("c.target", "Before=x.target\nAfter=a.target\n"),
      target("d.target", "After=c.target\n"),
      target("m.target", "Before=n.target\nAfter=n.target\n"),
      target("z.target", "After=z.target\n"),
    ]);
    expect(orderingCycles(graph)).toEqual([
      ["a.target", "c.target", "b.target"],
      ["m.target", "n.target"],
    ]);
    expect(orderingCycles(graph, new Set(["n.target"]))).toEqual([["n.target", "m.target"]]);
  });

  it("finds no cycle in a long chain", () => {
    const chain = Array.from({ length: 20_000 }, (_, index) =>
      target(`u${index}.target`, `After=u${index + 1}.target\n`),
    );
    expect(orderingCycles(dependencyGraph(chain))).toEqual([]);
  });

  it("reports a cycle at one of its lines, and names the others", () => {
    const read = (name: string, ...texts: readonly string[]) => {
      const files = texts.map((text, index) => parseUnitFile(text, { file: `${name}/${index}` }));
      const { unit } = loadUnit(name, files[0]!, { dropIns: files.slice(1) });
      return { unit: unit!, files };
    };
    const found = checkOrder([
      read("a.target", "[Unit]\nAfter=x.target b.target\n"),
      read("b.target", "[Unit]\n", "[Unit]\n\nAfter=a.target\n"),
    ]);
    expect(found).toMatchObject([
      {
        code: "ordering-cycle",
        severity: "warning",
        file: "a.target/0",
        message: expect.stringContaining("a.target before b.target before a.target"),
        hint: "Remove this dependency, or the one in b.target/1:3.",
        span: { start: { line: 2, column: 16 }, end: { line: 2, column: 24 } },
      },
    ]);
  });

  it("knows the mounts that a path is on", () => {
    const read = (name: string, text: string) => {
      const file = parseUnitFile(text, { file: name });
      return { unit: loadUnit(name, file).unit!, files: [file] };
    };
    const units = [
      read("a.target", "[Unit]\nRequiresMountsFor=/x /srv/a/b\n"),
      read("srv-a.mount", "[Unit]\nAfter=a.target\n[Mount]\nWhat=/dev/x\nWhere=/srv/a\n"),
      read("srv-ab.mount", "[Unit]\nAfter=a.target\n[Mount]\nWhat=/dev/y\nWhere=/srv/ab\n"),
    ];
    const { edges } = dependencyGraph(units.map(({ unit }) => unit));
    expect(edges).toContainEqual({ from: "a.target", kind: "requires", to: "srv-a.mount" });
    expect(checkOrder(units)).toMatchObject([
      { file: "a.target", span: { start: { line: 2, column: 22 }, end: { column: 30 } } },
    ]);
  });
});
