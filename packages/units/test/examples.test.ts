import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import * as analyze from "../src/analyze/index.js";
import * as editor from "../src/editor/index.js";
import * as units from "../src/index.js";
import * as internal from "../src/internal.js";
import * as node from "../src/node/index.js";

const PUBLIC: Readonly<Record<string, unknown>> = { ...units, ...analyze, ...editor, ...node };
const ALL: Readonly<Record<string, unknown>> = { ...PUBLIC, ...internal };

const SOURCES = join(import.meta.dirname, "../src");
const DOCUMENTED =
  /\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\s*export (?:abstract )?(?:function\*?|class) (\w+)/g;

/** The code of each `@example`, keyed by its function or class. */
const examples = new Map<string, string>();
for (const path of readdirSync(SOURCES, { recursive: true, encoding: "utf8" })) {
  if (!path.endsWith(".ts") || path.endsWith(".test.ts")) continue;
  for (const [, text = "", name = ""] of readFileSync(join(SOURCES, path), "utf8").matchAll(
    DOCUMENTED,
  )) {
    const code = /@example\s*\* ```ts\n([\s\S]*?)\s*\* ```/.exec(text)?.[1];
    if (code !== undefined) examples.set(name, code.replace(/^\s*\* ?/gm, ""));
  }
}

/** Turns `call(); // result` into an assertion. Other comments are kept. */
const RESULT =
  /^(?!const |let |import )(.*);\s*\/\/ (throws|["[{`\d-].*|true|false|undefined)(?:: .*)?$/gm;

async function run(code: string, exported: typeof ALL): Promise<void> {
  const body = code
    .replace(/^import .*$/gm, "")
    .replace(RESULT, (_, call: string, result: string) =>
      result === "throws" ? `throws(() => ${call});` : `equal(${call}, ${result});`,
    );
  const scope = {
    ...exported,
    equal: (found: unknown, reported: unknown) => expect(found).toEqual(reported),
    throws: (call: () => unknown) => expect(call).toThrow(),
  };
  const AsyncFunction = (async () => {}).constructor as FunctionConstructor;
  await new AsyncFunction(...Object.keys(scope), body)(...Object.values(scope));
}

describe("the example of", () => {
  const functions = Object.keys(ALL).filter((name) => typeof ALL[name] === "function");
  it.each(functions)("%s runs and returns the documented result", async (name) => {
    expect(examples.has(name)).toBe(true);
    await run(examples.get(name)!, name in PUBLIC ? PUBLIC : ALL);
  });
});
