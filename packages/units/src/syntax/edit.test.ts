import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { UnitsError } from "../errors.js";
import { addAssignment, removeAssignment, setAssignment } from "./edit.js";
import { parseUnitFile } from "./parse.js";

const TEXT = "# top\n[Unit]\nAfter=a\nAfter=b \\\n # in\n c\n\n[Service]\n  Restart = no  \n; end";

describe("edits", () => {
  const file = parseUnitFile(TEXT, { file: "a.service" });

  it("change a value and nothing else", () => {
    const edited = setAssignment(file, "Service", "Restart", "always");
    expect(edited.text).toBe(TEXT.replace("no  ", "always  "));
    expect(edited.file).toBe("a.service");
  });

  it("leave one assignment where there were several", () => {
    const edited = setAssignment(file, "Unit", "After", "z");
    expect(edited.text).toBe(TEXT.replace("After=a\n", "").replace("b \\\n # in\n c", "z"));
  });

  it("append after the same key, else at the end of the section, else in a new section", () => {
    expect(addAssignment(file, "Unit", "After", "d").text).toBe(
      TEXT.replace(" c\n", " c\nAfter=d\n"),
    );
    expect(addAssignment(file, "Service", "User", "x").text).toBe(
      TEXT.replace("no  \n", "no  \nUser=x\n"),
    );
    expect(addAssignment(file, "Install", "Alias", "x").text).toBe(
      `${TEXT}\n\n[Install]\nAlias=x\n`,
    );
    expect(addAssignment(parseUnitFile(""), "Unit", "A", "1").text).toBe("[Unit]\nA=1\n");
    expect(addAssignment(parseUnitFile("[U]\r\n"), "U", "A", "1").text).toBe("[U]\r\nA=1\r\n");
  });

  it("remove whole assignments, by value if asked", () => {
    expect(removeAssignment(file, "Unit", "After").values("Unit", "After")).toEqual([]);
    expect(removeAssignment(file, "Unit", "After", "a").text).toBe(TEXT.replace("After=a\n", ""));
    expect(removeAssignment(file, "Unit", "Nope")).toBe(file);
  });

  it.each([
    ["", "A", "1"],
    ["S]", "A", "1"],
    ["S", "A=B", "1"],
    ["S", "#A", "1"],
    ["S", "A", "1\n2"],
    ["S", "A", "1\\"],
    ["S", "A", " 1"],
  ])("refuse [%s] %s=%j", (section, key, value) => {
    expect(() => setAssignment(file, section, key, value)).toThrow(UnitsError);
  });

  it("keep the empty assignment with which a drop-in resets a setting", () => {
    const dropIn = parseUnitFile("[Service]\nExecStart=\nExecStart=/a\nExecStart=/b\n");
    const { text } = setAssignment(dropIn, "Service", "ExecStart", "/new");
    expect(text).toBe("[Service]\nExecStart=\nExecStart=/new\n");
    expect(setAssignment(parseUnitFile(text), "Service", "ExecStart", "/new").text).toBe(text);
  });

  it("set a value that is then read back, whatever the file", async () => {
    const line = fc.constantFrom("[S]", "[T]", "K=1", "K=2\\", "J=x\\", "#c", "", "junk", "\\");
    const end = fc.constantFrom("\n", "\r\n", "\n\0");
    const texts = fc
      .tuple(fc.array(line, { maxLength: 12 }), end, fc.boolean())
      .map(([lines, eol, isEnded]) => lines.join(eol) + (isEnded ? eol : ""));
    await fc.assert(
      fc.property(texts, (text) => {
        for (const edit of [setAssignment, addAssignment]) {
          const edited = edit(parseUnitFile(text), "S", "K", "new");
          expect(edited.values("S", "K").at(-1)).toEqual("new");
        }
      }),
      { numRuns: 300 },
    );
  });

  it("do not hang on NUL-separated comments after a backslash", () => {
    const file = parseUnitFile(`[S]\nK=1\\${"\0#".repeat(50)}\nJ=x\n`);
    expect(addAssignment(file, "S", "L", "new").values("S", "L")).toEqual(["new"]);
  });
});
