import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, fchmodSync, openSync } from "node:fs";
import { Socket } from "node:net";
import type { Readable } from "node:stream";
import { ContainerError } from "../errors.js";
import { defaultPerl } from "../programs.js";

/** A pipe that carries a stream to a process. */
export interface InputPipe extends Disposable {
  /** The path for `ProcessSpec.stdin`. */
  readonly path: string;
}

/** Prints the descriptor of a new pipe, and holds it until its own input ends. */
const MAKE_PIPE = "pipe R, W or die; syswrite STDOUT, fileno R; <STDIN>";

/**
 * Feeds `source` into a pipe. The reader sees the end only if the source ends, and not if it fails.
 *
 * Node cannot create a pipe, so this borrows one from Perl. A named FIFO would not do: a program that
 * opens `/dev/stdin` would block if the source has ended by then.
 */
export async function openInputPipe(source: Readable): Promise<InputPipe> {
  const reader = await borrowPipe();
  // Another user may open `/dev/stdin`. The pipe has no name by which a third party could reach it.
  fchmodSync(reader, 0o644);
  const path = `/proc/${process.pid}/fd/${reader}`;
  const writer = new Socket({ fd: openSync(path, constants.O_WRONLY), readable: false });
  writer.on("error", (error) => source.destroy(error));
  // Closing is the only way to end a pipe. The empty write waits for those before it.
  const end = (): void => void writer.write("", () => writer.destroy());
  if (source.readableEnded) end();
  else source.once("end", end).pipe(writer, { end: false });
  return {
    path,
    [Symbol.dispose]() {
      source.off("end", end).unpipe(writer);
      writer.destroy();
      closeSync(reader);
    },
  };
}

async function borrowPipe(): Promise<number> {
  const perl = spawn(defaultPerl(), ["-e", MAKE_PIPE], {
    env: {},
    stdio: ["pipe", "pipe", "ignore"],
  });
  try {
    await once(perl, "spawn");
    const { value } = await perl.stdout[Symbol.asyncIterator]().next();
    return openSync(`/proc/${perl.pid}/fd/${value}`, constants.O_RDONLY);
  } catch (cause) {
    const message = `cannot create a pipe for the input: ${(cause as Error).message}`;
    throw new ContainerError("resources", message, { cause });
  } finally {
    perl.stdin?.destroy();
    perl.stdout?.destroy();
  }
}
