/** Reads `environment.d`, whose variables systemd gives to all units of a user (environment.d(5)). */
import { basename, dirname, join, resolve } from "node:path";
import { type Diagnostic, parseEnvironmentFile } from "@flotilla/units";
import { DIRECTORIES } from "../directories.js";
import { fileDiagnostic } from "../draft.js";
import { entriesOf, textOf } from "../listing.js";
import { lineageOf, type Tree } from "./tree.js";

const TEXT_LENGTH_MAX = 64 * 1024;
const REFERENCE = /\$\$|\$(\w+)|\$\{(\w+)(?::([-+])((?:[^{}]|\{[^{}]*\})*))?\}/g;

/** The variables that the files may build on. Units run as root. */
const OF_THE_MANAGER: ReadonlyMap<string, string> = new Map([
  ["HOME", DIRECTORIES.h],
  ["USER", "root"],
  ["XDG_RUNTIME_DIR", DIRECTORIES.t],
]);

/** A variable of `environment.d`. */
export interface Definition {
  readonly value: string;
  /** The files that the value comes from. */
  readonly files: readonly string[];
  /** The reason why the value cannot be used. */
  readonly problem?: string | undefined;
}

type Definitions = Map<string, Definition>;

/** The `environment.d` directories of a tree. A file is read only once a unit asks for a variable. */
export class ManagerEnvironment {
  readonly diagnostics: Diagnostic[] = [];
  readonly #tree: Tree;
  readonly #cache = new Map<string, Definitions>();

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /**
   * Returns a variable for the units of `directory`. Its own `environment.d` and those above it come first.
   * Those elsewhere in the tree count if they agree, since they may be meant for different machines.
   */
  find(name: string, directory: string): Definition | undefined {
    const { own, others, podmanRoot, hasEnvironment } = this.#tree;
    if (!hasEnvironment) return undefined;

    const lineage = lineageOf(this.#tree, directory);
    const near = this.#read([...configurationOf(podmanRoot), ...lineage]).get(name);
    if (near !== undefined) return near;

    const far = [...own, ...others].filter((path) => !lineage.includes(path));
    const [first, ...rest] = far.flatMap((path) => this.#read([path]).get(name) ?? []);
    const other = rest.find(({ value }) => value !== first?.value);
    if (first === undefined || other === undefined) return first;
    return {
      ...first,
      problem: `${first.files[0]} and ${other.files[0]} give it different values`,
    };
  }

  /** Applies the files in the order of their names. Of two with one name, that of the later directory counts. */
  #read(directories: readonly string[]): Definitions {
    const key = directories.join("\0");
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;

    const files = new Map<string, string>();
    for (const directory of directories.map((path) => join(path, "environment.d"))) {
      const names = entriesOf(directory).filter((name) => /^[^.].*\.conf$/.test(name));
      for (const name of names) files.set(name, join(directory, name));
    }
    const definitions: Definitions = new Map();
    for (const name of [...files.keys()].sort()) this.#apply(files.get(name)!, definitions);
    this.#cache.set(key, definitions);
    return definitions;
  }

  #apply(file: string, definitions: Definitions): void {
    const text = textOf(file);
    if (text === undefined || text.length > TEXT_LENGTH_MAX) {
      const hint = "Save it as UTF-8 text of at most 64 KiB that you can read.";
      this.#warn(file, 1, "The file is ignored, because it cannot be read.", hint);
      return;
    }
    for (const { line, variables, problem } of entriesIn(text)) {
      if (problem) this.#warn(file, line, `The line is ignored: ${problem}`, "Write NAME=VALUE.");
      for (const [name, written] of Object.entries(variables)) {
        definitions.set(name, define(written, { file, line }, definitions));
      }
    }
  }

  #warn(file: string, line: number, message: string, hint: string): void {
    this.diagnostics.push(
      fileDiagnostic("warning", file, { code: "bad-file", message, hint }, line),
    );
  }
}

/** Returns `~/.config` for `~/.config/containers/systemd`. */
function configurationOf(podmanRoot: string | undefined): string[] {
  if (podmanRoot === undefined) return [];
  const isStandard = basename(dirname(resolve(podmanRoot))) === "containers";
  return isStandard ? [join(podmanRoot, "..", "..")] : [];
}

interface Entry {
  readonly line: number;
  readonly variables: Readonly<Record<string, string>>;
  readonly problem: string | undefined;
}

/** Parses one assignment at a time, because each may use the values before it. */
function* entriesIn(text: string): Generator<Entry> {
  const lines = text.split("\n");
  let start = 0;
  for (let end = 1; end <= lines.length; end++) {
    // An open quote or a final backslash swallows the line that follows.
    const parsed = parseEnvironmentFile([...lines.slice(start, end), "_END=1"].join("\n"));
    const { _END: isComplete, ...variables } = parsed.variables;
    if (isComplete === undefined) continue;
    yield { line: start + 1, variables, problem: parsed.problems[0]?.message };
    start = end;
  }
  if (start === lines.length) return;
  yield { line: start + 1, variables: {}, problem: "A quote is not closed." };
}

/** Expands `$NAME`, `${NAME}`, `${NAME:-DEFAULT}` and `${NAME:+ALTERNATIVE}`. */
function define(
  written: string,
  { file, line }: { readonly file: string; readonly line: number },
  definitions: Definitions,
): Definition {
  const files = new Set([file]);
  let problem: string | undefined;

  const expand = (text: string): string =>
    text.replaceAll(
      REFERENCE,
      (_, bare?: string, braced?: string, operator?: string, word = "") => {
        const name = bare ?? braced;
        if (name === undefined) return "$";
        const used = definitions.get(name);
        for (const other of used?.files ?? []) files.add(other);
        problem ??= used?.problem;

        const value = used?.value ?? OF_THE_MANAGER.get(name);
        if (operator === "-") return value || expand(word);
        if (operator === "+") return value ? expand(word) : "";
        // Without its first part, a path would be another one.
        if (value === undefined)
          problem ??= `${file}:${line} uses ${name}, which no earlier line sets`;
        return value ?? "";
      },
    );

  const value = expand(written);
  if (value.length <= TEXT_LENGTH_MAX) return { value, files: [...files], problem };
  return { value: "", files: [...files], problem: `${file}:${line} makes it longer than 64 KiB` };
}
