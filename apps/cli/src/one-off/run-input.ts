import { type Client, ClientError, type ExecInput } from "@flotilla/client";
import { isConnectionLost } from "@flotilla/client/internal";
import { sleep } from "@flotilla/internal";
import { CliError } from "../errors.js";

/** The bytes of sent input that are kept. They cover the buffers of a connection that breaks. */
const REPLAY_MAX = 16 * 1024 * 1024;
/** Longer than a run tries to reconnect. */
const RETURN_MS = 120_000;

/** A piece of input, and the number of bytes before it. */
interface Sent {
  readonly piece: ExecInput;
  readonly offset: number;
}

/** Sends input to a one-off container. After a lost connection, it continues with the first byte that is missing. */
export class RunInput implements Disposable {
  readonly #api: Client;
  readonly #source: AsyncIterator<ExecInput>;
  readonly #onError: (error: unknown) => void;
  readonly #sent: Sent[] = [];
  #bytes = 0;
  /** The number of pieces that have left `#sent`. */
  #dropped = 0;
  /** A read may outlast the connection that began it. */
  #reading: Promise<boolean> | undefined;
  #connection = new AbortController();

  constructor(api: Client, source: AsyncIterable<ExecInput>, onError: (error: unknown) => void) {
    this.#api = api;
    this.#source = source[Symbol.asyncIterator]();
    this.#onError = onError;
  }

  /** Sends all input after its first `arrived` bytes, in a new request. */
  send(unit: string, arrived: number): void {
    this.#connection.abort();
    this.#connection = new AbortController();
    const { signal } = this.#connection;
    if (arrived < (this.#sent[0]?.offset ?? 0)) {
      this.#onError(new CliError("a part of the container's input was lost with the connection"));
      return;
    }

    this.#api.containers
      .input(unit, this.#from(arrived, signal), { signal })
      .catch(async (error) => {
        // The run's own stream has usually failed too, and its return makes a new request.
        if (isConnectionLost(error)) await sleep(RETURN_MS, signal);
        // A short command may be over before its input is connected.
        const isOver = ClientError.is(error) && error.code === "unknown-unit";
        if (!isOver && !signal.aborted) this.#onError(error);
      });
  }

  [Symbol.dispose](): void {
    this.#connection.abort();
  }

  async *#from(arrived: number, signal: AbortSignal): AsyncGenerator<ExecInput> {
    let next = this.#dropped + this.#sent.filter(({ offset }) => offset < arrived).length;
    for (;;) {
      signal.throwIfAborted();
      const sent = this.#sent[next - this.#dropped];
      if (sent !== undefined) {
        next++;
        yield sent.piece;
        continue;
      }
      this.#reading ??= this.#read();
      if (!(await this.#reading)) return;
    }
  }

  /** Adds the next piece to those that are sent. Resolves to false at the end of the input. */
  async #read(): Promise<boolean> {
    const { done, value: piece } = await this.#source.next();
    if (done) return false;
    this.#sent.push({ piece, offset: this.#bytes });
    if (piece.type === "input") this.#bytes += Buffer.byteLength(piece.data, "base64");
    while (this.#bytes - this.#sent[0]!.offset > REPLAY_MAX) {
      this.#sent.shift();
      this.#dropped++;
    }
    this.#reading = undefined;
    return true;
  }
}
