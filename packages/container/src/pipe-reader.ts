import { constants, openSync, readSync } from "node:fs";
import { Socket, type SocketConstructorOpts } from "node:net";

/** The most that an unprivileged process can make a pipe hold (pipe(7), "pipe-max-size"). */
const BUFFER_BYTES = 1024 * 1024;

/** Reads a pipe on demand into one buffer. A chunk is valid until the next one is requested. */
export class PipeReader implements AsyncIterable<Buffer>, Disposable {
  readonly #fd: number;
  readonly #socket: Socket;
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  /** Ends the pending read with the number of bytes that it got. */
  #onRead: (size: number) => void = () => {};
  #failure: Error | undefined;
  #isFinished = false;

  constructor(path: string) {
    const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const callback = (size: number): false => {
      this.#onRead(size);
      return false;
    };
    const onread = { buffer: this.#buffer, callback };
    this.#fd = fd;
    this.#socket = new Socket({ fd, writable: false, onread } as SocketConstructorOpts).pause();
    this.#socket.on("close", () => this.#onRead(0));
    this.#socket.on("error", (error) => {
      this.#failure = error;
    });
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    while (!this.#isFinished && !this.#socket.destroyed) {
      const size = await new Promise<number>((resolve) => {
        this.#onRead = resolve;
        this.#socket.resume();
      });
      if (size > 0) yield this.#buffer.subarray(0, size);
    }
    if (this.#failure !== undefined) throw this.#failure;
    const size = this.#socket.destroyed ? 0 : this.#readRest();
    if (size > 0) yield this.#buffer.subarray(0, size);
  }

  /** Ends the iteration after what has been written so far, even if the pipe still has a writer. */
  finish(): void {
    this.#isFinished = true;
    this.#socket.pause();
    this.#onRead(0);
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  /** One read empties a pipe. */
  #readRest(): number {
    try {
      return readSync(this.#fd, this.#buffer);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EAGAIN") return 0;
      throw error;
    }
  }
}
