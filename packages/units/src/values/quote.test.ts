import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  expandEnvironment,
  loadUnit,
  parseUnitFile,
  quoteCommand,
  quoteVariable,
  readSettings,
  setAssignment,
} from "../index.js";

const PIECES = [
  ..." \t\n\"'\\%$;#{}=-é\u00a0\u2028\ufeff\uffff😀",
  "%i",
  "$A",
  "${A" + "}",
  "\\;",
  "a",
];
const textOf = (pieces) => fc.string({ unit: fc.constantFrom(...pieces), maxLength: 6 });
const serviceWith = (key, value) =>
  setAssignment(parseUnitFile("[Service]\nExecStart=/bin/true\n"), "Service", key, value);

it("gives a program exactly the quoted arguments", async () => {
  const program = fc.constantFrom("web", "/opt/my app/100%", "/opt/$$/web");
  const words = fc.array(textOf([...PIECES, "\r", "\x01", "\x7f"]), { maxLength: 4 });
  await fc.assert(
    fc.property(program, words, (path, rest) => {
      const file = serviceWith("ExecStart", quoteCommand([path, ...rest]));
      const [command] = loadUnit("a@1.service", file).unit.service.execStart;
      expect([command.path, expandEnvironment(command, { A: "x" })]).toEqual([
        path,
        [path, ...rest],
      ]);
    }),
  );
});

it("gives a variable exactly the quoted value", async () => {
  await fc.assert(
    fc.property(textOf(PIECES), (value) => {
      const file = serviceWith("Environment", quoteVariable("B", value));
      expect(readSettings("a@1.service", file).Service.Environment).toEqual([`B=${value}`]);
    }),
  );
});

it.each([
  [[]],
  [["./web"]],
  [["-web"]],
  [[";"]],
  [['/a"b']],
  [["web", "a\0"]],
  [["web", "\ud800"]],
])("refuses the command %j", (argv) =>
  expect(() => quoteCommand(argv)).toThrow(expect.objectContaining({ code: "invalid-value" })),
);

it("refuses a variable that systemd would ignore, and does not print its value", () => {
  expect(() => quoteVariable("A=B", "c")).toThrow("not a variable's name");
  expect(() => quoteVariable("A", "secret\r")).toThrow(/^The value of A has a control character.$/);
});
