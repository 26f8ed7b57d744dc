import type { Format } from "./format-option.js";

/** How one command prints. */
export interface OutputOptions {
  readonly format: Format;
  /** Tables have a heading; true by default. */
  readonly legend?: boolean;
  /** IDs and hashes are not shortened. */
  readonly full?: boolean;
  /** Standard output is a terminal. */
  readonly terminal?: boolean;
  /**
   * Writes to standard output. Resolves when the text is flushed, so that a slow reader applies
   * backpressure.
   */
  readonly write: (text: string) => Promise<void>;
}

/**
 * A command's standard output: text by default, or data with `-o json` and `-o yaml`. A command
 * prints a single result ({@link show}), a stream of results ({@link next}), or the outcomes of
 * several operations ({@link outcomes}).
 */
export class Output {
  readonly legend: boolean;
  readonly full: boolean;
  /** Whether to show all columns, and machine IDs in addition to names. */
  readonly wide: boolean;
  /** Standard output is a terminal, so text need not keep fleetctl's format. */
  readonly terminal: boolean;
  readonly #format: Format;
  /** Writes raw text regardless of the format, such as a unit file. */
  readonly write: (text: string) => Promise<void>;

  constructor({ format, legend = true, full = false, terminal = false, write }: OutputOptions) {
    this.legend = legend;
    this.terminal = terminal;
    this.wide = format === "wide";
    this.full = full || this.wide;
    this.#format = format;
    this.write = write;
  }

  /** Returns a copy that writes through another function. */
  writingBy(write: OutputOptions["write"]): Output {
    const { legend, full, terminal } = this;
    return new Output({ format: this.#format, legend, full, terminal, write });
  }

  /** Whether the format is JSON or YAML. */
  get isData(): boolean {
    return isDataFormat(this.#format);
  }

  /** Prints progress or advice. It is omitted from JSON and YAML. */
  async say(text: string): Promise<void> {
    if (!this.isData) await this.write(text);
  }

  /** Prints a command's single result as one document. */
  async show<T>(value: T, text: (value: T) => string | Promise<string>): Promise<void> {
    await this.#write(this.isData ? await showData(value, this.#format) : await text(value));
  }

  /** Prints one result of a stream: in JSON as one line, in YAML as one document. */
  async next<T>(value: T, text: (value: T) => string | Promise<string>): Promise<void> {
    if (this.#format === "json") await this.write(jsonLine(value));
    else await this.show(value, text);
  }

  /** Like {@link next} for several results, in one write. */
  async nextAll<T>(values: readonly T[], text: (value: T) => string): Promise<void> {
    if (this.#format === "yaml") for (const value of values) await this.show(value, text);
    else await this.#write(values.map(this.#format === "json" ? jsonLine : text).join(""));
  }

  /** Creates a collector for a command that performs several operations. */
  outcomes<T>(): Outcomes<T> {
    return new Outcomes(this);
  }

  async #write(text: string): Promise<void> {
    if (text !== "") await this.write(text);
  }
}

/**
 * Collects the outcomes of a command's operations. Text is printed immediately; JSON and YAML get
 * one list on disposal.
 */
export class Outcomes<T> implements AsyncDisposable {
  readonly #output: Output;
  readonly #all: T[] = [];

  constructor(output: Output) {
    this.#output = output;
  }

  /** Records an outcome. Omit `text` if it is reported in another way, for example as an error. */
  async add(outcome: T, text = ""): Promise<void> {
    this.#all.push(outcome);
    if (text !== "") await this.#output.say(text);
  }

  /** Prints the list even if the command failed, because its earlier operations took effect. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#output.isData) await this.#output.show(this.#all, () => "");
  }
}

/** Whether a format is machine-readable. */
export function isDataFormat(format: string): boolean {
  return format === "json" || format === "yaml";
}

function jsonLine(value: unknown): string {
  return `${JSON.stringify(value)}\n`;
}

export function showJson(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

/** Serializes a value as a JSON or YAML document. */
export async function showData(value: unknown, format: string): Promise<string> {
  if (format === "json") return showJson(value);
  // Imported lazily to keep startup fast.
  const { stringify } = await import("yaml");
  // The round trip gives YAML the same data as JSON: no undefined properties or Date objects.
  return `---\n${stringify(JSON.parse(JSON.stringify(value)))}`;
}
