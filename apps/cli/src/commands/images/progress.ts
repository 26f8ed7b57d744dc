import { once } from "node:events";
import type { ImageProgress } from "@flotilla/client";
import { Progress } from "../../output/terminal.js";
import { bytes } from "../../output/times.js";
import { printable, printableOutput, shortDigest } from "./printable.js";

type Layer = Extract<ImageProgress, { type: "layer" }>;

/** In a pipe, a long transfer prints a line this often, in milliseconds. */
const LINE_MS = 5_000;
const REDRAW_MS = 100;

/** Shows an operation's progress: a bar on a terminal, plain lines in a pipe. */
export class TransferProgress implements Disposable {
  readonly #stream: NodeJS.WriteStream;
  readonly #isQuiet: boolean;
  readonly #bar: Progress;
  readonly #layers = new Map<string, Layer>();
  #shownAt = performance.now();
  #isMidLine = false;

  constructor(stream: NodeJS.WriteStream, { quiet = false }: { readonly quiet?: boolean } = {}) {
    this.#stream = stream;
    this.#isQuiet = quiet;
    this.#bar = new Progress(stream);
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

  [Symbol.dispose](): void {
    this.#bar.clear();
    if (this.#isMidLine) this.#write("\n");
  }

  #layer(layer: Layer): void {
    const { digest, status, total } = layer;
    const isFinal = (each: Layer | undefined) => ["done", "exists"].includes(each?.status ?? "");
    if (isFinal(layer) && !isFinal(this.#layers.get(digest))) {
      const outcome = status === "done" ? `done, ${bytes(total)}` : "already present";
      this.#line(`  ${shortDigest(digest)}: ${outcome}`);
    }
    // A layer counts its bytes again when it is unpacked, and when its download is retried.
    const before = this.#layers.get(digest)?.current ?? 0;
    this.#layers.set(digest, { ...layer, current: Math.max(before, layer.current) });
    const all = [...this.#layers.values()].filter((each) => each.status !== "exists");
    const active = all.find((each) => !isFinal(each) && each.status !== "waiting");
    if (active === undefined) return;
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
    if (this.#isQuiet || performance.now() - this.#shownAt < (isTTY ? REDRAW_MS : LINE_MS)) return;
    this.#shownAt = performance.now();
    const text = `${label} ${bytes(current)}${total === undefined ? "" : ` of ${bytes(total)}`}`;
    if (!isTTY) this.#line(`  ${text}`);
    else if (!this.#isMidLine) this.#bar.show(text, total ? current / total : undefined);
  }

  #line(text: string): void {
    this.#write(`${this.#isMidLine ? "\n" : ""}${text}\n`);
  }

  #write(text: string): void {
    if (text === "") return;
    this.#bar.clear();
    this.#stream.write(text);
    this.#isMidLine = !text.endsWith("\n");
  }
}
