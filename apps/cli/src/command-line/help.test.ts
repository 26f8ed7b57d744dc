import { expect, it } from "vitest";
import { runCli } from "../../test/run-cli.js";
import { createProgram } from "../program.js";
import { SPELLINGS } from "./help.js";
import { withFullVerb } from "./verb.js";

const listed = (text: string) => [...text.matchAll(/^ {2}([a-z][\w-]*)/gm)].map(([, name]) => name);

it("opens with compose, and leaves out plumbing and second spellings", async () => {
  const names = listed((await runCli(["--help"])).text);
  expect(names.slice(0, 2)).toEqual(["compose", "machine"]);
  for (const name of ["fd-forward", ...Object.keys(SPELLINGS)]) expect(names).not.toContain(name);
});

it("lists the unit commands apart", async () => {
  const { text: everyday } = await runCli(["--help"]);
  const units = listed((await runCli(["help", "units"])).text);
  expect(everyday).toContain("flotilla help units");
  expect(units).toEqual(expect.arrayContaining(["start", "journal", "submit"]));
  expect(listed(everyday).filter((name) => units.includes(name))).toEqual([]);
});

it("says that automatic updates are experimental", async () => {
  const { text } = await runCli(["compose", "update", "--help"]);
  expect(text).toContain("Automatic updates of images are experimental.");
});

it.each(["help --all", "help -a", "--help --all"])("%s lists every command", async (words) => {
  const { text, code } = await runCli(words.split(" "));
  expect(code).toBe(0);
  const program = createProgram({});
  const all = program.createHelp().visibleCommands(program);
  expect(listed(text).sort()).toEqual(all.map((command) => command.name()).sort());
  expect(text).toContain("--ssh-timeout");
});

it.each(Object.entries(SPELLINGS).filter(([name]) => name !== "list-machines"))(
  "%s has no option that %s lacks",
  (name, preferred) => {
    const program = createProgram({});
    const find = (parent, word) => parent.commands.find((command) => command.name() === word);
    const flags = (command) => command.options.map((option) => option.flags);
    const command = preferred.split(" ").slice(0, 2).reduce(find, program);
    expect(flags(command)).toEqual(expect.arrayContaining(flags(find(program, name))));
  },
);

it.each([
  ["a", "autoscale"],
  ["pro", "promote"],
  ["dr", "drain"],
  ["al", "alert"],
])("keeps the meaning of the abbreviation %s", (word, verb) => {
  expect(withFullVerb(createProgram({}), [word])).toEqual([verb]);
});
