import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, constants, openSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";

const { O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

/**
 * A FIFO for the output of a process that takes a file path. {@link stream} ends after
 * {@link release}, once all writers have closed it.
 */
export class OutputPipe implements Disposable {
  readonly path: string;
  readonly stream: Socket;
  /** The process's end, held so that the stream does not end before the process has opened it. */
  #held: number | undefined;

  static async create(directory: string): Promise<OutputPipe> {
    const path = join(directory, randomUUID());
    await promisify(execFile)("mkfifo", ["-m", "600", path]);
    return new OutputPipe(path);
  }

  private constructor(path: string) {
    this.path = path;
    // Open the read end first: a FIFO without a reader cannot be opened for writing.
    const reader = openSync(path, O_RDONLY | O_NONBLOCK);
    this.#held = openSync(path, O_WRONLY | O_NONBLOCK);
    this.stream = new Socket({ fd: reader, readable: true, writable: false });
    // An error means that the other end was closed.
    this.stream.on("error", () => {});
  }

  /** Call this once the process has opened its end, or never will. */
  release(): void {
    if (this.#held !== undefined) closeSync(this.#held);
    this.#held = undefined;
  }

  [Symbol.dispose](): void {
    this.release();
    this.stream.destroy();
    rmSync(this.path, { force: true });
  }
}
