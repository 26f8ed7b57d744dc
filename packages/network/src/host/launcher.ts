import { type ChildProcessByStdio, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { type Outcome, type Run, runnerOf, TIMEOUT_MS } from "./commands.js";
import LAUNCHER_SCRIPT from "./launcher.pl?raw";

/**
 * Runs commands through one small process, which starts with the first of them. Node's own `spawn` forks the
 * whole caller, and blocks its thread until the child has got a CPU. On a busy host, that takes seconds.
 */
export class Launcher implements Disposable {
  /** Behaves as the result of `commandRunner()` does. Commands may run concurrently. */
  readonly run: Run = runnerOf((command, input) => this.#execute(command, input));
  readonly #waiting = new Map<string, (outcome: Outcome) => void>();
  #process: ChildProcessByStdio<Writable, Readable, null> | undefined;
  #lastId = 0;
  #isClosed = false;

  /** Lets the process exit once its commands have ended. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    if (this.#waiting.size === 0) this.#stop();
  }

  async #execute(command: readonly string[], input: string): Promise<Outcome> {
    const id = String(++this.#lastId);
    const fields = [id, input, ...command].map((text) => Buffer.from(text).toString("hex"));
    this.#process ??= this.#start();
    this.#process.stdin.write(`${fields.join()}\n`);

    // The process enforces the time limit. This one covers the death of its child.
    const timer = setTimeout(() => this.#fail("the launcher does not answer"), 2 * TIMEOUT_MS);
    const outcome = await new Promise<Outcome>((resolve) => this.#waiting.set(id, resolve));
    clearTimeout(timer);
    this.#waiting.delete(id);
    if (this.#isClosed && this.#waiting.size === 0) this.#stop();
    return outcome;
  }

  #start(): ChildProcessByStdio<Writable, Readable, null> {
    const args = ["-e", LAUNCHER_SCRIPT, String(TIMEOUT_MS / 1_000)];
    const child = spawn("perl", args, { stdio: ["pipe", "pipe", "ignore"] });
    const onEnd = (reason: string): void => {
      if (this.#process === child) this.#fail(reason);
    };
    child.on("exit", () => onEnd("the launcher has exited"));
    child.on("error", ({ code, message }: NodeJS.ErrnoException) =>
      onEnd(code === "ENOENT" ? "perl: not found" : message),
    );
    child.stdin.on("error", () => undefined);
    createInterface({ input: child.stdout }).on("line", (line) => this.#receive(line));
    return child;
  }

  #receive(line: string): void {
    const fields = line.split(",").map((field) => Buffer.from(field, "hex").toString());
    const [id = "", ending, stdout = "", stderr = ""] = fields;
    const status = ending === "timeout" ? ending : Number(ending);
    this.#waiting.get(id)?.({ status, stdout, stderr });
  }

  /** Fails the commands in progress. The next one starts a new process. */
  #fail(reason: string): void {
    this.#stop();
    for (const resolve of this.#waiting.values())
      resolve({ status: 1, stdout: "", stderr: reason });
  }

  #stop(): void {
    this.#process?.stdin.end();
    this.#process = undefined;
  }
}
