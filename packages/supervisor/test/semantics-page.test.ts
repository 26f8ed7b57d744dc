import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { findSection } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { CHECKS } from "../src/conditions/checks.js";
import { effectOf } from "../src/settings/effects.js";
import { SECTION_EFFECTS } from "../src/settings/section-effects.js";

const HOME = join(import.meta.dirname, "..");

function rowsOf(page: string): readonly string[] {
  const text = readFileSync(join(HOME, "docs", page), "utf8");
  return text.split("\n").filter((line) => line.startsWith("| "));
}

it.each(["semantics.md", "settings.md"])(
  "docs/%s names only existing tests and scenarios",
  (page) => {
    const named = rowsOf(page).flatMap((row) => [...row.matchAll(/`([a-z/-]+(?:\.test\.ts)?)`/g)]);
    const paths = named.map(([, name = ""]) =>
      name.endsWith(".ts") ? name : `test/conformance/scenarios/${name}.scenario`,
    );
    expect(paths.length).toBeGreaterThan(50);
    expect(paths.filter((path) => !existsSync(join(HOME, path)))).toEqual([]);
  },
);

const PAGE = readFileSync(join(HOME, "docs/settings.md"), "utf8");

/** The names in the first column of a table's rows, and the second column. */
function rowsOfTables(part: string): readonly (readonly [keys: readonly string[], next: string])[] {
  return [...part.matchAll(/^\| (`.*?`) \| (.*?) \|/gm)].map(([, cell = "", next = ""]) => [
    cell.match(/\w+/g) ?? [],
    next,
  ]);
}

it("docs/settings.md lists every service setting under its effect", () => {
  const [services = ""] = PAGE.split(/^# /m).slice(1);
  const documented = services.split(/^## /m).flatMap((part) => {
    const [title = ""] = part.split("\n");
    const keys = rowsOfTables(part).flatMap(([names]) => names);
    return keys.map((key) => `${key}: ${title.toLowerCase()}`);
  });
  const keys = Object.keys(findSection("Service")?.keys ?? {});
  expect(documented.sort()).toEqual(keys.map((key) => `${key}: ${effectOf(key)}`).sort());
});

it.each(Object.entries(SECTION_EFFECTS))(
  "docs/settings.md has every setting of [%s] that is not one of a service",
  (section, effects) => {
    const part = PAGE.split(/^## /m).find((one) => one.startsWith(`[${section}]\n`)) ?? "";
    const documented = rowsOfTables(part).flatMap(([keys, effect]) =>
      keys.map((key) => `${key}: ${effect}`),
    );
    expect(documented.sort()).toEqual(
      [...effects].map(([key, effect]) => `${key}: ${effect}`).sort(),
    );
    const services = findSection("Service")?.keys ?? {};
    const keys = Object.keys(findSection(section)?.keys ?? {});
    const missing = keys.filter((key) => !(key in services) && !effects.has(key));
    const conditions = missing.flatMap((key) => /^(?:Condition|Assert)(.*)/.exec(key)?.[1] ?? []);
    expect(missing.length - conditions.length).toBe(0);
    expect(conditions.filter((name) => !CHECKS[name])).toEqual([]);
  },
);
