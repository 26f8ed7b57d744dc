import { once } from "node:events";
import type { ImageProgress } from "@flotilla/client";
import { printable, printableOutput } from "./printable.js";
import { Progress } from "./terminal.js";
import { bytes } from "./times.js";

type Layer = Extract<ImageProgress, { type: "layer" }>;

/** In a pipe, a transfer prints a line after this many milliseconds, and then at doubling intervals. */
const FIRST_LINE_MS = 10_000;
const REDRAW_MS = 100;

/** Options of {@link TransferProgress}. */
export interface TransferOptions {
  readonly quiet?: boolean;
  /** Tells its row and its lines from those of concurrent transfers, such as the name of an image. */
  readonly name?: string;
}

/** Shows an operation's progress: a bar on a terminal, a few plain lines in a pipe. */
export class TransferProgress implements Disposable {
  readonly #stream: NodeJS.WriteStream;
  readonly #isQuiet: boolean;
  readonly #prefix: string;
  readonly #bar: Progress;
  readonly #layers = new Map<string, Layer>();
  #shownAt = performance.now();
  #lineMs = FIRST_LINE_MS;
  #isMidLine = false;

  constructor(stream: NodeJS.WriteStream, { quiet = false, name }: TransferOptions = {}) {
    this.#stream = stream;
    this.#isQuiet = quiet;
    this.#prefix = name === undefined ? "" : `${printable(name)}: `;
    this.#bar = new Progress(stream);
    if (name !== undefined && !quiet) this.#bar.show(`${this.#prefix}waiting`);
  }

  readonly onProgress = async (event: ImageProgress): Promise<void> => {
    if (event.type === "warning") this.#line(`warning: ${printable(event.text)}`);
    else if (this.#isQuiet) return;
    else if (event.type === "layer") this.#layer(event);
    else if (event.type === "output") {
      this.#write(this.#stream.isTTY ? printableOutput(event.text) : event.text);
    } else if (event.type === "status") {
      this.#layers.clear();
      this.#line(printable(event.text));
    }
    if (this.#stream.writableNeedDrain) await once(this.#stream, "drain");
  };

  /** Passes a stream through and shows how many bytes have passed. */
  async *count(
    label: string,
    source: AsyncIterable<Uint8Array>,
    total?: number,
  ): AsyncGenerator<Uint8Array> {
    let current = 0;
    for await (const chunk of source) {
      current += chunk.length;
      this.#show(label, current, total);
      yield chunk;
    }
    this.#bar.clear();
  }

  /** Shows how many bytes have passed, for a caller that counts them. */
  showCount(label: string, current: number, isComplete: boolean): void {
    if (isComplete) this.#bar.clear();
    else this.#show(label, current, undefined);
  }

  [Symbol.dispose](): void {
    this.#bar.clear();
    if (this.#isMidLine) this.#write("\n");
  }

  #layer(layer: Layer): void {
    const { digest } = layer;
    const isFinal = (each: Layer | undefined) => ["done", "exists"].includes(each?.status ?? "");
    // A layer counts its bytes again when it is unpacked, and when its download is retried.
    const before = this.#layers.get(digest)?.current ?? 0;
    this.#layers.set(digest, { ...layer, current: Math.max(before, layer.current) });
    const all = [...this.#layers.values()].filter((each) => each.status !== "exists");
    const active = all.find((each) => !isFinal(each) && each.status !== "waiting");
    if (active === undefined) {
      this.#dropUnnamedRow();
      return;
    }
    const sum = (size: (each: Layer) => number) => all.reduce((n, each) => n + size(each), 0);
    const current = sum((each) => (isFinal(each) ? each.total : each.current));
    this.#show(
      active.status,
      current,
      sum((each) => each.total),
    );
  }

  #show(label: string, current: number, total: number | undefined): void {
    const { isTTY } = this.#stream;
    if (this.#isQuiet || performance.now() - this.#shownAt < (isTTY ? REDRAW_MS : this.#lineMs))
      return;
    this.#shownAt = performance.now();
    const text = `${this.#prefix}${label} ${bytes(current)}${total === undefined ? "" : ` of ${bytes(total)}`}`;
    if (isTTY) {
      this.#bar.show(text, total ? current / total : undefined);
    } else {
      this.#line(`  ${text}`);
      this.#lineMs *= 2;
    }
  }

  #line(text: string): void {
    this.#dropUnnamedRow();
    this.#bar.printLine(text);
    this.#isMidLine = false;
  }

  #write(text: string): void {
    if (text === "") return;
    this.#dropUnnamedRow();
    this.#bar.print(text);
    this.#isMidLine = !text.endsWith("\n");
  }

  /** A row without a name belongs to one step, and must not stay below the output of the next. */
  #dropUnnamedRow(): void {
    if (this.#prefix === "") this.#bar.clear();
  }
}
