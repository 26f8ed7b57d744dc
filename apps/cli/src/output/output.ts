import type { Format } from "./format-option.js";

/** How one command prints. */
export interface OutputOptions {
  readonly format: Format;
  /** Tables have a heading; true by default. */
  readonly legend?: boolean;
  /** IDs and hashes in full. */
  readonly full?: boolean;
  /** Standard output is a terminal. */
  readonly terminal?: boolean;
  /** To standard output; resolves when it is taken, so that a slow reader is waited for. */
  readonly write: (text: string) => Promise<void>;
}

/**
 * What a command tells on standard output: text where a person reads it, and the same as data with `-o json`
 * and `-o yaml`. A command has either one result ({@link show}), or many that come as they happen
 * ({@link next}), or does one thing after the other ({@link outcomes}).
 */
export class Output {
  readonly legend: boolean;
  readonly full: boolean;
  /** All columns, and machines by their IDs, too. */
  readonly wide: boolean;
  /** Standard output is a terminal, so text need not keep fleetctl's format. */
  readonly terminal: boolean;
  readonly #format: Format;
  /** Text as it is, in any format: bytes of a unit file, say. */
  readonly write: (text: string) => Promise<void>;

  constructor({ format, legend = true, full = false, terminal = false, write }: OutputOptions) {
    this.legend = legend;
    this.terminal = terminal;
    this.wide = format === "wide";
    this.full = full || this.wide;
    this.#format = format;
    this.write = write;
  }

  /** The same, whose text goes another way. */
  writingBy(write: OutputOptions["write"]): Output {
    const { legend, full, terminal } = this;
    return new Output({ format: this.#format, legend, full, terminal, write });
  }

  /** A program reads it. */
  get isData(): boolean {
    return isDataFormat(this.#format);
  }

  /** What is for people alone: how far something is, or what to do next. */
  async say(text: string): Promise<void> {
    if (!this.isData) await this.write(text);
  }

  /** The one result of a command: one document. */
  async show<T>(value: T, text: (value: T) => string | Promise<string>): Promise<void> {
    await this.#write(this.isData ? await showData(value, this.#format) : await text(value));
  }

  /** One of many that come as they happen: a line of JSON, or a document of YAML. */
  async next<T>(value: T, text: (value: T) => string | Promise<string>): Promise<void> {
    if (this.#format === "json") await this.write(`${JSON.stringify(value)}\n`);
    else await this.show(value, text);
  }

  /** Of a command that does one thing after the other. */
  outcomes<T>(): Outcomes<T> {
    return new Outcomes(this);
  }

  async #write(text: string): Promise<void> {
    if (text !== "") await this.write(text);
  }
}

/** What became of each thing that a command did: people read it at once, programs in one list at the end. */
export class Outcomes<T> implements AsyncDisposable {
  readonly #output: Output;
  readonly #all: T[] = [];

  constructor(output: Output) {
    this.#output = output;
  }

  /** Without a text people are told in another way, as of an error. */
  async add(outcome: T, text = ""): Promise<void> {
    this.#all.push(outcome);
    if (text !== "") await this.#output.say(text);
  }

  /** Also where the command failed: what was done before that was done. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#output.isData) await this.#output.show(this.#all, () => "");
  }
}

/** Programs read it, not people. */
export function isDataFormat(format: string): boolean {
  return format === "json" || format === "yaml";
}

export function showJson(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

/** A document of JSON or YAML. */
export async function showData(value: unknown, format: string): Promise<string> {
  if (format === "json") return showJson(value);
  // Loaded when asked for: commands start fast.
  const { stringify } = await import("yaml");
  // The same data as JSON has: neither absent properties nor dates of its own.
  return `---\n${stringify(JSON.parse(JSON.stringify(value)))}`;
}
