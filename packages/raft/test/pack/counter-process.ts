import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** How long to retry a proposal while there is no leader. */
const RETRY_TIMEOUT_MS = 30_000;

/** One process of `examples/three-processes.ts`, compiled, and what it says. */
export class Counter {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: string[] = [];
  readonly #ended: Promise<unknown>;
  #leader = 0;
  #wake: () => void = () => {};

  constructor(folder: string, id: number, ports: readonly number[]) {
    const args = ["three-processes.js", `${id}`, ports.join(",")];
    this.#child = spawn(process.execPath, args, { cwd: folder });
    this.#ended = once(this.#child, "exit");
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      createInterface(stream).on("line", (line) => {
        const leads = /^member (\d+) leads/.exec(line);
        if (leads) this.#leader = Number(leads[1]);
        // The event `unreachable` answers no proposal.
        else if (!line.startsWith("there is no leader")) this.#lines.push(line);
        this.#wake();
      });
    }
  }

  /** Resolves with the new sum; looks at it before it repeats what may have taken effect. */
  async addTo(sum: number, amount: number): Promise<number> {
    for (;;) {
      let now = await this.#propose(amount);
      if (now !== null) return now;
      while (now === null) now = await this.#propose(0);
      if (now !== sum) return now;
    }
  }

  /** The sum once the group has taken the number; null where it may have. */
  async #propose(amount: number): Promise<number | null> {
    const end = performance.now() + RETRY_TIMEOUT_MS;
    for (;;) {
      this.#child.stdin.write(`${amount}\n`);
      while (this.#lines.length === 0) await this.#until(end);
      const line = this.#lines.shift()!;
      if (/^\d+$/.test(line)) return Number(line);
      if (!/no leader|is not the leader|was replaced|transferred/.test(line)) return null;
    }
  }

  /** Resolves with the leader's number. */
  async leader(): Promise<number> {
    const end = performance.now() + RETRY_TIMEOUT_MS;
    while (this.#leader === 0) await this.#until(end);
    return this.#leader;
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#ended;
  }

  async #until(end: number): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const wait = end - performance.now();
      const timer = setTimeout(() => reject(new Error("the process says nothing")), wait);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
