import { spawn } from "node:child_process";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { finished } from "node:stream/promises";
import { messageOf, sleep } from "@flotilla/internal";
import { withLimit } from "../../../limited.js";
import { OutputPipe } from "../../../pipes.js";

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
  // Node's own pipes are sockets, which a script cannot open as /dev/stderr.
  using errors = await OutputPipe.create(tmpdir());
  signal.throwIfAborted();
  const child = spawn("/bin/sh", ["-c", 'exec /bin/sh -c "$1" 2>"$0"', errors.path, command], {
    cwd: "/",
    env: { PATH, HOME, ...variables },
    stdio: "ignore",
    detached: true,
  });
  let output = "";
  errors.stream.setEncoding("utf8").on("data", (text: string) => {
    output = (output + text).slice(-OUTPUT_CHARS_MAX);
  });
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
  errors.release();
  await finished(errors.stream, { signal });
  const lastLine = output
    .trim()
    .split("\n")
    .at(-1)
    ?.replaceAll(/\p{Cc}/gu, " ");
  const status = code === null ? `killed by ${killedBy}` : `exit status ${code}`;
  return lastLine ? `${status}: ${lastLine}` : status;
}
