import { loadUnit, parseUnitFile, quoteArgument, quoteWord } from "@flotilla/units";
import { composeValue } from "@flotilla/units/internal";
import type { KeyPath } from "../model/project.js";
import type { MountProblem } from "../mounts/diagnostics.js";
import type { MountLine } from "../mounts/lines.js";
import { isPassable, plainValue, quoteJson } from "../quoting.js";
import type { Report } from "./report.js";
import type { NoticeClass } from "./types.js";

const SECTIONS = [
  "Unit",
  "Pod",
  "Container",
  "Service",
  "Timer",
  "X-Fleet",
  "X-Flotilla",
  "X-Compose",
] as const;

/** A section and a key, such as `Container.Image`. */
export type UnitKey = `${(typeof SECTIONS)[number]}.${string}`;

/** Takes a line that belongs in another file, and returns whether it did. */
type Divert = (key: UnitKey, value: string, from: KeyPath) => boolean;

interface Line {
  readonly text: string;
  /** The Compose key that the line comes from, relative to the service. */
  readonly from: KeyPath;
  /** `from` is relative to the project instead. */
  readonly isOfProject?: boolean;
}

/** Builds a service's unit file, and reports its faults at the Compose keys that caused them. */
export class UnitWriter {
  readonly #report: Report;
  readonly #service: KeyPath;
  readonly #sections = new Map<string, Line[]>(SECTIONS.map((name) => [name, []]));
  readonly #written = new Set<string>();
  readonly #divert: Divert | undefined;

  constructor(report: Report, service: string, divert?: Divert) {
    this.#divert = divert;
    this.#report = report;
    this.#service = ["services", service];
  }

  /** Adds a value that is already in unit syntax. */
  raw(key: UnitKey, value: string | number, from: KeyPath = []): void {
    if (this.#divert?.(key, `${value}`, from)) return;
    const [section = "", name] = key.split(".");
    this.#sections.get(section)?.push({ text: `${name}=${value}`, from });
    this.#written.add(`${key}=${value}`);
  }

  /** Like {@link raw}, but leaves out a repetition. */
  once(key: UnitKey, value: string, from: KeyPath = []): void {
    if (!this.#written.has(`${key}=${value}`)) this.raw(key, value, from);
  }

  /** Adds a line of a mount. */
  line({ section, key, value, isShared }: MountLine, from: KeyPath): void {
    if (isShared) this.once(`${section}.${key}`, value);
    else this.raw(`${section}.${key}`, value, from);
  }

  /** Adds a key of [X-Compose] whose value is JSON. */
  composeValue(key: `X-Compose.${string}`, value: object | string, from: KeyPath): void {
    this.raw(key, composeValue(value), from);
  }

  /** Keeps the unit off machines without a capability. The line is part of its text, so it stays once it is written. */
  requires(capability: string, from: KeyPath): void {
    this.once("X-Fleet.MachineMetadata", `flotilla.${capability}=yes`, from);
  }

  /** Returns the values that a key has been given, in unit syntax. */
  values(key: UnitKey): string[] {
    const [section = "", name] = key.split(".");
    const lines = this.#sections.get(section)?.filter(({ text }) => text.startsWith(`${name}=`));
    return (lines ?? []).map(({ text }) => text.slice(`${name}=`.length));
  }

  /** Adds a value of a key that takes no quotes, unless the value is undefined. */
  plain(key: UnitKey, value: string | number | undefined, from: KeyPath): void {
    if (value === undefined) return;
    const text = isPassable(`${value}`) ? plainValue(`${value}`) : undefined;
    if (text !== undefined) this.raw(key, text, from);
    else {
      const hint = "remove control characters, and spaces, quotes or backslashes at its ends";
      this.refuse(from, `the value ${JSON.stringify(value)} is not supported`, hint);
    }
  }

  /** Adds a list of words. */
  words(key: UnitKey, words: readonly string[], from: KeyPath): void {
    if (this.check(words, from)) this.raw(key, words.map(quoteWord).join(" "), from);
  }

  /** Like {@link words}, for a Compose key whose path starts at the project. */
  wordsOfProject(key: UnitKey, words: readonly string[], from: KeyPath): void {
    if (!this.check(words, [])) return;
    const [section = "", name] = key.split(".");
    const text = `${name}=${words.map(quoteWord).join(" ")}`;
    this.#sections.get(section)?.push({ text, from, isOfProject: true });
  }

  /** Adds a list of words to a key that expands variables. */
  arguments(key: UnitKey, words: readonly string[], from: KeyPath): void {
    if (this.check(words, from)) this.raw(key, words.map(quoteArgument).join(" "), from);
  }

  /** Adds a command as a JSON array. */
  json(key: UnitKey, words: readonly string[], from: KeyPath): void {
    if (this.check(words, from)) this.raw(key, quoteJson(words), from);
  }

  refuse(from: KeyPath, message: string, hint?: string): void {
    this.#report.refuse([...this.#service, ...from], message, hint);
  }

  ignore(from: KeyPath, reason: string): void {
    this.#report.ignore([...this.#service, ...from], reason);
  }

  warn(from: KeyPath, message: string, noticeClass: NoticeClass): void {
    this.#report.warn([...this.#service, ...from], message, noticeClass);
  }

  /** Refuses a mount or warns of it, if it has a problem. */
  report(from: KeyPath, problem: MountProblem | undefined): void {
    if (problem !== undefined) this.#report.add([...this.#service, ...from], problem);
  }

  /** Returns the file, after checking it with the parser that the cluster uses. */
  finish(unit: string): string {
    const lines = [...this.#sections].flatMap(([section, own]): Line[] =>
      own.length === 0 ? [] : [{ text: `[${section}]`, from: [] }, ...own, { text: "", from: [] }],
    );
    const content = lines.map(({ text }) => text).join("\n");
    for (const { text, from, isOfProject } of lines) {
      const path = isOfProject ? from : [...this.#service, ...from];
      this.#report.trace(`${this.#service[1]}`, text, path);
    }
    const { diagnostics } = loadUnit(unit, parseUnitFile(content, { file: unit }));
    for (const { severity, code, message, hint, span } of diagnostics) {
      // The cluster drops a line with a bad value and only warns. Other warnings are advice.
      if (severity !== "error" && code !== "bad-value") continue;
      const { from = [], isOfProject } = lines[(span?.start.line ?? 0) - 1] ?? {};
      if (isOfProject) this.#report.refuse(from, message, hint);
      else this.refuse(from, message, hint);
    }
    return content;
  }

  /** Refuses text that no process can receive, and then returns false. */
  check(words: readonly string[], from: KeyPath): boolean {
    if (words.every(isPassable)) return true;
    this.report(from, { code: "invalid-text" });
    return false;
  }
}
