// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is systemd's syntax, not a template
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { MORE_VALUES, VALUES } from "../../test/values.js";
import { findInlineComment } from "../model/inline-comment.js";
import { parseUnitName } from "../names/unit-name.js";
import { ownCharacterCodes } from "../syntax/character-codes.js";
import { expandSpecifiers } from "../values/specifiers.js";
import { OF_ANY_INSTANCE, ON_ANY_MACHINE, WITHOUT_INSTANCE } from "./plain.js";
import { SECTIONS } from "./sections.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** The types with an `isPlain` fast path, each with one of its keys. */
const quick = new Map<ValueType<unknown>, string>();
for (const { keys } of Object.values(SECTIONS)) {
  for (const [key, { type }] of Object.entries(keys)) {
    if (type.isPlain !== undefined) quick.set(type, key);
  }
}

/** Whether `read` reports no diagnostic. With `machine`, specifiers must also resolve. */
function isQuiet(
  type: ValueType<unknown>,
  key: string,
  value: string,
  unit: string,
  machine: boolean,
): boolean {
  let complaints = 0;
  const context: ValueContext = {
    unit: parseUnitName(unit),
    key,
    report: () => {
      complaints++;
      return undefined;
    },
    expand: (text, { allowed } = {}) => {
      const expansion = expandSpecifiers(text, parseUnitName(unit), {}, allowed);
      complaints += expansion.unknown.length + expansion.failed.length;
      if (machine) complaints += expansion.unresolved.length;
      return expansion.text;
    },
  };
  const found = type.read(value, context);
  const comment = findInlineComment(value, type.name === "command line");
  const isVerbatim = type.isVerbatim !== true || found === value;
  return found !== undefined && isVerbatim && complaints === 0 && comment === undefined;
}

/** Unit names, and the specifiers that can be treated as plain text in each. */
const SPECIFIERS = [
  ["a.service", undefined],
  ["a.service", ON_ANY_MACHINE],
  ["a.service", WITHOUT_INSTANCE.get("service")],
  ["a@b1.service", OF_ANY_INSTANCE],
] as const;

/** Words for commands and assignments, with quotes, variables and patterns. */
const FIRST = ["", "/a", "@/a", "-/bin/rm", "/bin/sh", "/bin/sh -c", "a", "cd", "/a%i.b", "A=1"];
const WORDS = [
  ...['"$A"', '"${A}"', "'$A'", '"$A/b"', 'a"$A"', "${A}b", "$A", "$$A", "*", "a*", "/x*", "'/x*'"],
  ...[
    '"a *"',
    "-c",
    '"a $A"',
    "'A=1; ${A}'",
    "a;",
    ";",
    "a;b",
    '"a;"',
    "+%i",
    '"+%Y"',
    "%%",
    "date",
  ],
  ...["'A=1 b'", "A='1'", "'A=$B'", "B=%t", '""', "''", '--a="${B}"', "'a\\b'", "(a)", "'$(a)'"],
];

it("takes the fast path only for values without diagnostics", async () => {
  const piece = fc.constantFrom(
    ..."a b1 / /a .. . : - ! | = # ; % %i %n %% %I %H %t %x \" ' \\ 0 007 12 999 s min é @ .service .mount .socket x= man: cd | && > $( ` + $ { } x=1 -c %M * /dev/ char- TERM DATAERR append:".split(
      " ",
    ),
    " ",
    "\t",
  );
  const made = await fc.sample(
    fc.oneof(
      fc.array(piece, { minLength: 1, maxLength: 6 }).map((parts) => parts.join("").trim()),
      fc
        .tuple(fc.constantFrom(...FIRST), fc.array(fc.constantFrom(...WORDS), { maxLength: 4 }))
        .map(([first, words]) => [first, ...words].join(" ").trim()),
    ),
    { numRuns: 20_000, seed: 20_140 },
  );
  let plain = 0;
  const wrong: unknown[] = [];
  for (const value of new Set([...VALUES, ...MORE_VALUES, ...made])) {
    // Surrounding text must not affect the result.
    const codes = ownCharacterCodes(`# ${value} # x`);
    for (const [type, key] of quick) {
      // Other types never read an empty value.
      if (value === "" && type.empty !== "read") continue;
      for (const [unit, known] of SPECIFIERS) {
        if (type.isPlain?.(codes, 2, value.length + 2, known) !== true) continue;
        plain++;
        const isGood = isQuiet(type, key, value, unit, known === undefined);
        if (!isGood) wrong.push([type.name, unit, value]);
      }
    }
  }
  expect(wrong).toEqual([]);
  expect(plain).toBeGreaterThan(1000);
});
