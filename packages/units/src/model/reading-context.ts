import type { ExpandOptions, ValueContext, ValueProblem } from "../keys/value-type.js";
import type { AssignmentNode } from "../syntax/tree.js";
import type { MachineSpecifiers, Severity, Span, UnitName } from "../types.js";
import { type Expansion, expandSpecifiers, OLD_SPECIFIERS } from "../values/specifiers.js";

/** Diagnostics that apply to a template regardless of the instance name. */
const INSTANCE_INDEPENDENT: ReadonlySet<string> = new Set(["unknown-specifier", "shell-syntax"]);

/** A quick test for deprecated specifiers. It also matches a letter after `%%`. */
const OLD = new RegExp(`%[${OLD_SPECIFIERS}]`);

/** Matches type-wide drop-ins such as `service.d/`, which may also apply to instances. */
const OF_ALL = /(?:^|\/)[a-z]+\.d\/[^/]+$/;

/** The context of the value that is being read; one object serves all values of a file in turn. */
export class ReadingContext implements ValueContext {
  readonly unit: UnitName;
  assignment: AssignmentNode | undefined;
  /** True if the value's words are separated only by whitespace. */
  isSpaced = false;
  /** The file name for diagnostics. */
  file = "";
  /** The last assignment reported as `missing-instance`. */
  #emptied: AssignmentNode | undefined;
  readonly #machine: MachineSpecifiers | undefined;
  readonly #report: (problem: ValueProblem, span: Span) => void;

  constructor(
    unit: UnitName,
    machine: MachineSpecifiers | undefined,
    report: (problem: ValueProblem, span: Span) => void,
  ) {
    this.unit = unit;
    this.#machine = machine;
    this.#report = report;
  }

  get key(): string {
    return this.assignment?.key ?? "";
  }

  report(problem: ValueProblem): undefined {
    const { assignment } = this;
    if (assignment === undefined) throw new Error("no value is being read");
    if (this.#waits(assignment.value) && !INSTANCE_INDEPENDENT.has(problem.code ?? "")) return;
    const { index = 0, length = assignment.value.length - index } = problem;
    const word = assignment.value.slice(index, index + length);
    // After a colon or an equals sign, commas legitimately separate options.
    const isList = this.isSpaced && /^[^\s,"':=]+,[^\s"':=]*$/.test(word);
    const spaced = isList && word.replaceAll(",", " ");
    const fix = spaced && {
      hint: `Separate values with spaces, not commas: ${spaced.trim()}.`,
      replacement: spaced.trim(),
    };
    this.#report({ ...problem, ...fix }, assignment.spanInValue(index, length));
  }

  /** True if the value depends on the instance, so that it cannot be checked in a template. */
  #waits(value: string): boolean {
    return this.unit.isTemplate && /%[iIf]/.test(value);
  }

  expand(text: string, options: ExpandOptions = {}): string | undefined {
    if (!text.includes("%")) return text;
    const { allowed, severity = "warning", ...at } = options;
    const expansion = expandSpecifiers(text, this.unit, this.#machine, allowed);
    if (severity !== "none") {
      if (expansion.unknown.length + expansion.failed.length > 0) {
        this.#reportUnread(expansion, severity, at);
        return undefined;
      }
      if (OLD.test(text)) this.#reportOld(text, at);
      if (this.unit.instance === undefined) this.#reportEmpty(text);
    }
    if (this.#machine === undefined) return expansion.text;
    for (const one of new Set(expansion.unresolved)) {
      const message = `The value of ${one} is not known here; it is left unexpanded.`;
      this.report({ code: "unresolved-specifier", message, ...at });
    }
    return expansion.text;
  }

  #reportUnread(
    { unknown, failed }: Expansion,
    severity: Severity,
    at: Pick<ValueProblem, "index" | "length">,
  ): void {
    for (const one of new Set(unknown)) {
      const message = `Unknown specifier ${one} for this key.`;
      const hint = "Write %% for a percent sign.";
      this.report({ code: "unknown-specifier", severity, message, hint, ...at });
    }
    for (const one of new Set(failed)) {
      const message = `${one} has no value: the name ${this.unit.name} cannot be unescaped.`;
      this.report({ code: "bad-specifier", severity, message, ...at });
    }
  }

  /**
   * Reports %i in a non-template, once per value. After `+` it is date(1)'s hour, reported
   * elsewhere.
   */
  #reportEmpty(text: string): void {
    const { assignment } = this;
    if (!/%i/i.test(text) || text.includes("+%") || assignment === this.#emptied) return;
    const places = assignment?.value.matchAll(/%./gs) ?? [];
    const found = [...places].find(([one]) => one.toLowerCase() === "%i");
    if (found === undefined || OF_ALL.test(this.file)) return;
    this.#emptied = assignment;
    const message = `${found[0]} is empty here: the unit is not a template instance.`;
    const hint = "A template has an @ before its type, as web@.service, and runs as web@a.service.";
    this.report({ code: "missing-instance", message, hint, index: found.index, length: 2 });
  }

  #reportOld(text: string, at: Pick<ValueProblem, "index" | "length">): void {
    for (const one of new Set(text.match(/%./gs))) {
      if (!OLD_SPECIFIERS.includes(one.charAt(1))) continue;
      const message = `${one} is deprecated: its value depends on systemd's configuration.`;
      this.report({ code: "deprecated", message, ...at });
    }
  }
}
