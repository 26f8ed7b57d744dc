import { basename, dirname } from "node:path";
import {
  type AssignmentNode,
  type Diagnostic,
  expandSpecifiers,
  type LoadResult,
  loadUnit,
  parseUnitFile,
  type UnitFile,
  type UnitModel,
  type UnitName,
} from "@flotilla/units";

/** An assignment of a {@link Draft}. Set `value` to rewrite it. */
export interface Line {
  readonly section: string;
  readonly key: string;
  value: string;
  /** Its place in the user's files. An added line has none. */
  readonly origin?: { readonly file: UnitFile; readonly node: AssignmentNode };
}

/**
 * A unit file and its drop-ins, while they are rewritten for the cluster. Every line keeps its number, so
 * that diagnostics point into the user's files.
 */
export class Draft {
  readonly name: UnitName;
  /** The path of the main file. An instance may have that of its template. */
  readonly path: string;
  /** The problems that were found while it was rewritten. */
  readonly diagnostics: Diagnostic[] = [];
  readonly #files: readonly [UnitFile, ...UnitFile[]];
  #lines: Line[];

  constructor(name: UnitName, files: readonly [UnitFile, ...UnitFile[]]) {
    this.name = name;
    this.path = files[0].file;
    this.#files = files;
    this.#lines = files.flatMap((file) =>
      file.assignments.map((node) => {
        const { section, key, value } = node;
        return { section, key, value, origin: { file, node } };
      }),
    );
  }

  /** The section with its Quadlet keys, if it is a container or a pod. */
  get quadletSection(): "Container" | "Pod" | undefined {
    const names = this.#files[0].sections.map(({ name }) => name);
    return (["Container", "Pod"] as const).find((section) => names.includes(section));
  }

  /** Returns the lines in effect of a section, or of one of its keys. */
  lines(section: string, key?: string): Line[] {
    let found: Line[] = [];
    for (const line of this.#lines) {
      if (line.section !== section || line.key !== (key ?? line.key)) continue;
      if (line.value !== "") found.push(line);
      // An empty value resets a key, but never a dependency.
      else if (section !== "Unit") found = found.filter((other) => other.key !== line.key);
    }
    return found;
  }

  /** Returns the first line of any section that matches. */
  findLine(matches: (line: Line) => boolean): Line | undefined {
    return this.#lines.find(matches);
  }

  /** Returns the last value of a key, without quotes around it. */
  value(section: string, key: string): string | undefined {
    const last = this.lines(section, key).at(-1);
    return last && unquoted(last.value);
  }

  /** Replaces the specifiers that follow from the unit's name. */
  expand(text: string): string {
    return expandSpecifiers(text, this.name).text;
  }

  /** Appends a line, unless it has one like it. */
  add(section: string, key: string, value: string): void {
    if (this.lines(section, key).some((line) => line.value === value)) return;
    this.#lines.push({ section, key, value });
  }

  remove(...lines: readonly Line[]): void {
    this.#lines = this.#lines.filter((line) => !lines.includes(line));
  }

  /** Removes the lines of a section that a later empty value has reset. */
  removeResetLines(section: string): void {
    const inEffect = new Set(this.lines(section));
    const own = this.#lines.filter((line) => line.section === section && line.value !== "");
    this.remove(...own.filter((line) => !inEffect.has(line)));
  }

  refuse(line: Line | undefined, code: string, message: string, hint: string): void {
    this.diagnostics.push({ severity: "error", code, message, hint, ...this.placeOf(line) });
  }

  warn(line: Line | undefined, code: string, message: string, hint: string): void {
    this.diagnostics.push({ severity: "warning", code, message, hint, ...this.placeOf(line) });
  }

  /** Returns where a line was written, or else the start of the main file. */
  placeOf(line: Line | undefined): Pick<Diagnostic, "file" | "span"> {
    if (line?.origin) return { file: line.origin.file.file, span: line.origin.node.valueSpan };
    const start = this.#files[0].position(0);
    return { file: this.path, span: { start, end: start } };
  }

  /** Loads the unit as it is now. */
  load(): LoadResult {
    const [main, ...dropIns] = this.#files.map((file) =>
      parseUnitFile(this.#rewritten(file), { file: file.file }),
    );
    const added = parseUnitFile(this.#addedText(), { file: this.path });
    return loadUnit(this.name.name, main!, { dropIns: [...dropIns, added] });
  }

  /** Returns undefined if the unit has errors. */
  model(): UnitModel | undefined {
    return this.load().unit;
  }

  /** Returns one text, in which each drop-in follows a comment with its name. */
  text(): string {
    const [main, ...dropIns] = this.#files;
    const parts = [
      this.#rewritten(main),
      ...dropIns.map((file) => `# ${labelOf(file.file)}\n${this.#rewritten(file)}`),
      this.#addedText(),
    ];
    // The empty line ends a last line that is continued with a backslash.
    return `${parts.map((part) => part.trimEnd()).join("\n\n")}\n`;
  }

  #rewritten(file: UnitFile): string {
    const values = new Map(this.#lines.map(({ origin, value }) => [origin?.node, value]));
    const parts = file.nodes.map((node) => {
      const written = file.text.slice(node.start, node.end);
      if (node.kind !== "assignment") return written;

      const value = values.get(node);
      if (value === node.value) return written;
      const text = value === undefined ? `# ${node.key}=${node.value}` : `${node.key}=${value}`;
      return text + written.replaceAll(/[^\n]/g, "");
    });
    return parts.join("");
  }

  #addedText(): string {
    const added = this.#lines.filter(({ origin }) => origin === undefined);
    const sections = [...new Set(added.map(({ section }) => section))].map((section) => {
      const own = added.filter((line) => line.section === section);
      return `[${section}]\n${own.map(({ key, value }) => `${key}=${value}\n`).join("")}`;
    });
    return sections.join("\n");
  }
}

/** Removes the quotes around a whole value, as Quadlet does. */
export function unquoted(value: string): string {
  return value.replace(/^"(.*)"$/, "$1");
}

/** Returns a diagnostic for a whole file or directory, or for one of its lines. */
export function fileDiagnostic(
  severity: Diagnostic["severity"],
  file: string,
  problem: Pick<Diagnostic, "code" | "message" | "hint">,
  line = 1,
): Diagnostic {
  const start = { line, column: 1, offset: 0 };
  return { severity, ...problem, file, span: { start, end: start } };
}

function labelOf(dropIn: string): string {
  return `${basename(dirname(dropIn))}/${basename(dropIn)}`.replaceAll(/\p{Cc}/gu, "?");
}
