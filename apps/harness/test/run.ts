import { execFile } from "node:child_process";
import { FLOTILLA, waitFor } from "../src/index.js";

export interface RunResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program to its end; a non-zero exit is a result, not an error. */
export function run(
  command: string,
  args: readonly string[],
  options: { readonly env?: Record<string, string>; readonly timeoutMs?: number } = {},
): Promise<RunResult> {
  return new Promise((resolve) => {
    execFile(
      command,
      args,
      {
        env: { ...process.env, ...options.env },
        timeout: options.timeoutMs ?? 60_000,
        killSignal: "SIGKILL",
      },
      (error, stdout, stderr) => {
        const code = error === null ? 0 : typeof error.code === "number" ? error.code : -1;
        resolve({ code, stdout, stderr });
      },
    );
  });
}

/** Runs the `flotilla` command with these arguments. */
export type Cli = (...args: string[]) => Promise<RunResult>;

/**
 * Repeats a command until it reports a problem. `start` and `restart` watch for an immediate
 * failure only
 * briefly, and a busy machine may miss that window.
 */
export function untilReported(
  flotilla: Cli,
  args: readonly string[],
  isReported: (result: RunResult) => boolean = ({ code }) => code !== 0,
): Promise<RunResult> {
  return waitFor(`${args.join(" ")} to tell`, async () => {
    const result = await flotilla(...args);
    return isReported(result) && result;
  });
}

/** The `flotilla` command against one cluster. */
export function cli(endpoints: readonly string[]): Cli {
  return (...args) =>
    run(process.execPath, [FLOTILLA, ...args], {
      env: { FLOTILLA_ENDPOINT: endpoints.join(",") },
    });
}
