import { randomBytes } from "node:crypto";
import { PassThrough } from "node:stream";
import type { PostExec, TerminalSize } from "@flotilla/client";
import { DockerError } from "./call.js";

/** A command between its creation and the last question about its exit code. */
export interface Exec {
  readonly id: string;
  readonly containerId: string;
  readonly command: PostExec;
  readonly streams: Readonly<Record<"stdin" | "stdout" | "stderr", boolean>>;
  /** The messages for the command: its input, and the sizes of its terminal. */
  readonly input: PassThrough;
  size: TerminalSize | undefined;
  phase: "created" | "running" | "exited";
  exitCode: number | null;
}

/** The most commands that one socket remembers. */
const EXECS_MAX = 256;

/** The commands of one socket. No other socket can find them. */
export class Execs {
  readonly #all = new Map<string, Exec>();

  /** Adds a command, and forgets the oldest that does not run if there are too many. */
  add(fields: Pick<Exec, "containerId" | "command" | "streams" | "size">): Exec {
    if (this.#all.size >= EXECS_MAX) {
      const oldest = [...this.#all.values()].find(({ phase }) => phase !== "running");
      if (oldest === undefined)
        throw new DockerError(429, `${EXECS_MAX} commands are running already`);
      this.#all.delete(oldest.id);
    }
    const id = randomBytes(32).toString("hex");
    const input = new PassThrough({ objectMode: true });
    const exec: Exec = { ...fields, id, input, phase: "created", exitCode: null };
    this.#all.set(id, exec);
    return exec;
  }

  /** Returns the IDs of a container's commands that have not exited. */
  idsIn(container: string): string[] {
    return [...this.#all.values()]
      .filter(({ containerId, phase }) => containerId === container && phase !== "exited")
      .map(({ id }) => id);
  }

  get(id: string): Exec {
    const exec = this.#all.get(id);
    if (exec === undefined) throw new DockerError(404, `No such exec instance: ${id}`);
    return exec;
  }
}
