import * as fc from "fast-check";
import { expect, it } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { runUnitFile } from "./run-unit.js";

const special = fc.constantFrom(..."%$\\\"' \t\r\n;#=[{}iH\u0001\u007f\u0085\u2028\ufeff\uffffé😀");
const word = fc.string({ unit: special, maxLength: 6 });
/** The supervisor turns `$$` into `$` when it starts the container. */
const started = (text) => text.replaceAll("$$", "$");

it("passes any argument, value and entrypoint through a unit file unchanged", async () => {
  const command = fc.array(word, { minLength: 1, maxLength: 4 });
  const property = fc.property(command, word, word, (command, value, program) => {
    const run = { image: "", command, environment: { V: value }, entrypoint: `/${program}` };
    const { model, diagnostics } = parseUnit("run.service", runUnitFile("localhost/a", run));
    expect(diagnostics).toEqual([]);
    expect(model.container.command.map(started)).toEqual(command);
    expect(started(model.container.environment.V)).toBe(value);
    expect(model.container.entrypoint.map(started)).toEqual([run.entrypoint]);
  });
  await fc.assert(property, { seed: 17, numRuns: 100 });
});

it.each([
  { user: "root\n[Service]" },
  { workingDirectory: "/a\\" },
  { command: ["a\0b"] },
  { environment: { "": "x" } },
])("refuses %j", (options) => {
  expect(() => runUnitFile("localhost/a", { image: "", ...options })).toThrow(/invalid|NUL/);
});
