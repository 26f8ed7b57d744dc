import type { ExecOutput, PostExec, TerminalSize } from "@flotilla/client";
import {
  SHELL_MESSAGE_BYTES_MAX,
  SHELL_PATH,
  type ShellInput,
  type ShellRefusal,
  type ShellRequest,
} from "../../shell-protocol.js";
import { logOut, token } from "../api/session.js";

/** How a shell has ended. */
export interface Ending {
  readonly tone: "idle" | "bad";
  readonly message: string;
  readonly hint?: string | undefined;
}

/** The receiver of a shell's events. */
export interface ShellListener {
  /** Resolves when the terminal has processed the bytes. The server sends only a little ahead. */
  onOutput(data: Uint8Array): Promise<void>;
  /** Is called once, unless the connection is closed first. */
  onEnd(ending: Ending): void;
}

/** Leaves room in a message for the growth of base64. */
const INPUT_BYTES = SHELL_MESSAGE_BYTES_MAX / 2;
/** systemd's exit code for a program that cannot be run. */
const EXIT_EXEC = 203;

const LOST: Ending = {
  tone: "bad",
  message: "The connection was closed, and the shell has ended.",
};

/** A command with a terminal, over the dashboard's WebSocket. */
export class ShellConnection {
  readonly #socket: WebSocket;
  readonly #listener: ShellListener;
  readonly #closed = new AbortController();
  readonly #decoder = new TextDecoder();
  readonly #token = token.peek() ?? "";
  /** The messages that wait for the socket to open. */
  readonly #waiting: string[] = [];
  #partialLine = "";

  constructor(unit: string, command: PostExec, listener: ShellListener) {
    this.#listener = listener;
    this.#socket = new WebSocket(location.origin.replace(/^http/, "ws") + SHELL_PATH);
    this.#socket.binaryType = "arraybuffer";
    const { signal } = this.#closed;
    this.#socket.addEventListener("open", () => this.#flush(), { signal });
    this.#socket.addEventListener("message", ({ data }) => this.#receive(data), { signal });
    this.#socket.addEventListener("close", () => this.#end(LOST), { signal });
    this.#send({ token: this.#token, unit, command });
  }

  write(bytes: Uint8Array): void {
    for (let start = 0; start < bytes.length; start += INPUT_BYTES) {
      const part = bytes.subarray(start, start + INPUT_BYTES);
      this.#send({ type: "input", data: btoa(String.fromCharCode(...part)) });
    }
  }

  resize(size: TerminalSize): void {
    this.#send({ type: "resize", ...size });
  }

  /** Ends the command. */
  close(): void {
    this.#closed.abort();
    this.#socket.close();
  }

  #send(message: ShellRequest | ShellInput): void {
    if (this.#closed.signal.aborted) return;
    this.#waiting.push(JSON.stringify(message));
    if (this.#socket.readyState === WebSocket.OPEN) this.#flush();
  }

  #flush(): void {
    for (const message of this.#waiting.splice(0)) this.#socket.send(message);
  }

  #receive(data: string | ArrayBuffer): void {
    if (typeof data === "string") {
      this.#refused(JSON.parse(data));
      return;
    }
    const lines = (this.#partialLine + this.#decoder.decode(data, { stream: true })).split("\n");
    this.#partialLine = lines.pop() ?? "";
    // An empty line is a keepalive.
    const writes = lines.filter(Boolean).map((line) => this.#handle(JSON.parse(line)));
    void Promise.all(writes).then(() => this.#send({ type: "processed", bytes: data.byteLength }));
  }

  async #handle(output: ExecOutput): Promise<void> {
    if (output.type === "end") this.#end(endingOf(output));
    else await this.#listener.onOutput(bytesOf(atob(output.data)));
  }

  #refused({ status, message, hint }: ShellRefusal): void {
    this.#end({ tone: "bad", message: `Cannot run the shell: ${message}`, hint });
    if (status === 401 && this.#token === token.peek()) logOut(message);
  }

  #end(ending: Ending): void {
    this.close();
    this.#listener.onEnd(ending);
  }
}

/** Converts a string with one byte in each character. */
export function bytesOf(binary: string): Uint8Array {
  return Uint8Array.from(binary, (character) => character.charCodeAt(0));
}

function endingOf({ code, signal, reason }: Extract<ExecOutput, { type: "end" }>): Ending {
  if (reason !== undefined) {
    const hint = code === EXIT_EXEC ? "Some images have no shell." : undefined;
    return { tone: "bad", message: `Cannot run the shell: ${reason}`, hint };
  }
  const how = signal === undefined ? `exited with code ${code}` : `was ended by ${signal}`;
  return { tone: "idle", message: `The shell ${how}.` };
}
