import { splitLines } from "@flotilla/internal/node";
import { catchUp, type Demand, type LostAttribute, type Reuse } from "@flotilla/internal/tree-copy";
import { ownProgram, type Program, startProgram } from "../run-program.js";

/**
 * Copies a directory that is in use, so that its writers need to pause only for the last changes. The
 * result equals `cp --archive` during the pause, except that directories' times lose their nanoseconds.
 * The work is done by another process, which ends with flotillad.
 *
 * Files whose ctime may miss a change are all copied during the pause: see `FileSystems`. It needs root.
 */
export class LiveCopy implements AsyncDisposable {
  readonly #program: Program;
  readonly #answers: AsyncIterator<string>;
  readonly #signal: AbortSignal;
  readonly #end = (): void => void this.#program.stdin.end();

  /**
   * `source` is a real path. `excluded` has real paths, and patterns for names. `target` is an empty directory,
   * which the caller deletes after a failure.
   */
  constructor(
    source: string,
    target: string,
    excluded: readonly string[],
    signal: AbortSignal,
    reuse: Reuse = {},
  ) {
    signal.throwIfAborted();
    const command = [...ownProgram("live-copy"), source, target, JSON.stringify(reuse)];
    // Killing it would leave its own children running.
    this.#program = startProgram([...command, ...excluded], new AbortController().signal);
    this.#answers = splitLines(this.#program.stdout)[Symbol.asyncIterator]();
    this.#signal = signal;
    signal.addEventListener("abort", this.#end);
  }

  /** Returns the room that the copy needs. It can only be the first step. */
  measure(): Promise<Demand> {
    return this.#step("measure");
  }

  /** Copies only some of the measured files, while the writers run. {@link LiveCopy.finish} must follow. */
  async copyPortion(roomBytes: number): Promise<void> {
    await this.#step(`portion ${roomBytes}`);
  }

  /** Copies while the writers run, until few changes are left. It can be repeated. */
  catchUp(): Promise<void> {
    return catchUp(() => this.#step("live"));
  }

  /** Copies the last changes. The writers must be paused, and can continue afterwards. */
  async copyLast(): Promise<void> {
    await this.#step("last");
  }

  /** Returns an extended attribute that the copy lacks so far, because the target's file system refuses it. */
  async findLostAttribute(): Promise<LostAttribute | undefined> {
    return (await this.#step<LostAttribute | null>("lost")) ?? undefined;
  }

  /** Completes the target without reading the source, and returns its number of placeholders. It does not sync. */
  finish(): Promise<number> {
    return this.#step("finish");
  }

  /** Turns the finished target into the skeleton. `isSaved` tells whether its new content is stored elsewhere now. */
  async keep(isSaved: boolean): Promise<void> {
    await this.#step(`keep ${isSaved}`);
  }

  /** Resolves once nothing writes to the target. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#signal.removeEventListener("abort", this.#end);
    this.#end();
    await this.#program.done.catch(() => undefined);
  }

  async #step<Result>(step: string): Promise<Result> {
    this.#signal.throwIfAborted();
    this.#program.stdin.write(`${step}\n`);
    const answer = await this.#answers.next();
    this.#signal.throwIfAborted();
    if (!answer.done) return JSON.parse(answer.value) as Result;
    await this.#program.done;
    throw new Error("the copy was ended");
  }
}
