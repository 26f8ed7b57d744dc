import { expect, it } from "vitest";
import { createProgram } from "../program.js";
import { withFullVerb } from "./verb.js";

const full = (line: string): string => withFullVerb(createProgram({}), line.split(" ")).join(" ");

it.each([
  ["list-m", "list-machines"],
  ["--endpoint http://a:1 --debug dest dest", "--endpoint http://a:1 --debug destroy dest"],
  ["log -f web", "logs -f web"],
  ["stop stat", "stop stat"],
  ["complete -- lis", "complete -- lis"],
  ["se", "services"],
  ["di", "discovery"],
  ["m add", "member add"],
  ["sec ls", "secret ls"],
  ["nonsense", "nonsense"],
  ["help list-m", "help list-machines"],
  ["help logs", "help journal"],
  ["help", "help"],
  ["help help", "help help"],
  ["help member add", "help member add"],
  ["--endpoint http://a:1", "--endpoint http://a:1"],
])("accepts a command prefix, as fleetctl does: %s", (line, expected) => {
  expect(full(line)).toBe(expected);
});

it("lists candidates for an ambiguous prefix, and suggests equivalents of other tools' commands", () => {
  expect(() => full("list-u")).toThrow('"list-u" is ambiguous: list-units, list-unit-files');
  expect(() => full("help nonsense")).toThrow('unknown command "nonsense"');
  expect(() => full("ps")).toThrow(
    expect.objectContaining({ hint: "flotilla docker ps lists all containers" }),
  );
});

it("sends up to compose up, and still takes it for update before one of its commands", () => {
  for (const words of ["up", "up -d", "up web"]) {
    expect(() => full(words)).toThrow(
      expect.objectContaining({ hint: expect.stringMatching(/^flotilla compose up /) }),
    );
  }
  expect(full("up status")).toEqual(full("update status"));
});
