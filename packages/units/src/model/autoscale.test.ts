import { expect, it } from "vitest";
import { checkUnit, loadUnit, parseUnitFile } from "../index.js";

const file = (lines: string) =>
  parseUnitFile(`[Service]\nExecStart=/bin/web\n[X-Flotilla]\n${lines}\n`);
const VALID = "CPU=0.25\nAutoscaleMax=20\nAutoscaleCPU=60%";

it("reads a policy, also with CRLF", () => {
  const text = `${VALID}\nAutoscaleMin=2\nAutoscaleDownWindow=2min`.replaceAll("\n", "\r\n");
  const { unit, diagnostics } = loadUnit("web@.service", file(text));
  expect(diagnostics).toEqual([]);
  expect(unit.flotilla.autoscale).toEqual({ min: 2, max: 20, cpu: 60, downWindowMs: 120_000 });
});

it.each([
  ["web.service", VALID, 5, /Only a service template/],
  ["web@.service", "CPU=1\nAutoscaleCPU=60", 5, /needs AutoscaleMax=/],
  ["web@.service", "AutoscaleMax=3", 4, /needs a target/],
  ["web@.service", `${VALID}\nAutoscaleMin=21`, 7, /exceeds AutoscaleMax=20/],
  ["web@.service", `${VALID}\nAutoscaleMemory=70`, 7, /percentage of a reservation or limit/],
  ["web@1.service", "CPU=1\nAutoscaleMax=3\nAutoscaleCPU=0.6", 6, /not a whole percentage/],
  ["web@.service", `${VALID}\nAutoscaleUpWindow=2h`, 7, /from 0 to 1h/],
])("refuses %s with %j", (name, lines, line, message) => {
  expect(checkUnit(name, file(lines))).toMatchObject([
    { severity: "error", message: expect.stringMatching(message), span: { start: { line } } },
  ]);
});
