import { spawn } from "node:child_process";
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
    const error = await withLimit(signal, TIMEOUT_MS, (limit) => runOnce(options, limit));
    if (signal.aborted) return;
    onResult(error);
    if (error === undefined) return;
    await sleep(ms, signal);
  }
}

function runOnce(
  { command, variables }: HolderCommandOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { PATH, HOME = "/root" } = process.env;
  return new Promise((resolve) => {
    const child = spawn("/bin/sh", ["-c", command], {
      cwd: "/",
      env: { PATH, HOME, ...variables },
      stdio: ["ignore", "ignore", "pipe"],
      detached: true,
    });
    let output = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      output = (output + text).slice(-OUTPUT_CHARS_MAX);
    });
    const kill = (): void => {
      try {
        if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
      } catch {
        // The process group has already exited.
      }
    };
    signal.addEventListener("abort", () => {
      kill();
      resolve(`no result within ${TIMEOUT_MS / 1_000} s`);
    });
    // A background process must not act after the address has moved.
    child.once("exit", kill);
    child.once("error", (error) => resolve(messageOf(error)));
    child.once("close", (code, killedBy) => {
      const lastLine = output
        .trim()
        .split("\n")
        .at(-1)
        ?.replaceAll(/\p{Cc}/gu, " ");
      const status = code === null ? `killed by ${killedBy}` : `exit status ${code}`;
      resolve(code === 0 ? undefined : lastLine ? `${status}: ${lastLine}` : status);
    });
  });
}
