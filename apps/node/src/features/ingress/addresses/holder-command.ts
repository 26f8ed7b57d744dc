import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { openStandardPipes } from "@flotilla/container";
import { messageOf, sleep } from "@flotilla/internal";
import { withLimit } from "../../../limited.js";

const TIMEOUT_MS = 60_000;
const RETRY_MS = { first: 1_000, max: 60_000 };
const OUTPUT_CHARS_MAX = 300;

/** Options of {@link runUntilSuccess}. */
export interface HolderCommandOptions {
  readonly command: string;
  readonly variables: Readonly<Record<string, string>>;
  /** Kills the command and ends the retries. */
  readonly signal: AbortSignal;
  /** Called after each run, with the reason if it failed. */
  readonly onResult: (error: string | undefined) => void;
}

/** Runs the user's command with `/bin/sh -c`, and repeats it with backoff while it fails. */
export async function runUntilSuccess(options: HolderCommandOptions): Promise<void> {
  const { signal, onResult } = options;
  for (let ms = RETRY_MS.first; !signal.aborted; ms = Math.min(ms * 2, RETRY_MS.max)) {
    const error = await withLimit(signal, TIMEOUT_MS, (limit) =>
      runOnce(options, limit).catch((cause: unknown) =>
        limit.aborted ? `no result within ${TIMEOUT_MS / 1_000} s` : messageOf(cause),
      ),
    );
    if (signal.aborted) return;
    onResult(error);
    if (error === undefined) return;
    await sleep(ms, signal);
  }
}

async function runOnce(
  { command, variables }: HolderCommandOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { PATH, HOME = "/root" } = process.env;
  const directory = await mkdtemp(join(tmpdir(), "flotilla-address-"));
  await using _ = { [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }) };
  // Node's own pipes are sockets, which a script cannot open as /dev/stderr.
  using pipes = await openStandardPipes(directory);
  signal.throwIfAborted();
  const script = 'exec /bin/sh -c "$1" 2>"$0"';
  const child = spawn("/bin/sh", ["-c", script, pipes.paths.stderr, command], {
    cwd: "/",
    env: { PATH, HOME, ...variables },
    stdio: "ignore",
    detached: true,
  });
  const lastLine = lastLineOf(pipes.stderr).catch(() => "");
  const kill = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // The process group has already exited.
    }
  };
  signal.addEventListener("abort", kill);
  // A background process must not act after the address has moved.
  const [code, killedBy] = await once(child, "exit", { signal }).finally(kill);
  if (code === 0) return undefined;
  pipes.finish();
  const reason = await lastLine;
  const status = code === null ? `killed by ${killedBy}` : `exit status ${code}`;
  return reason ? `${status}: ${reason}` : status;
}

async function lastLineOf(chunks: AsyncIterable<Buffer>): Promise<string> {
  const decoder = new StringDecoder();
  let tail = "";
  for await (const chunk of chunks) tail = (tail + decoder.write(chunk)).slice(-OUTPUT_CHARS_MAX);
  const line = tail.trim().split("\n").at(-1) ?? "";
  return line.replaceAll(/\p{Cc}/gu, " ");
}
