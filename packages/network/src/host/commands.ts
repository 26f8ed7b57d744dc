import { execFile } from "node:child_process";
import { NetworkError } from "../errors.js";

/** Runs a program on the host with this standard input, and returns its output. */
export type Run = (command: readonly string[], input?: string) => Promise<string>;

/** How a program has ended. */
export interface Outcome {
  readonly status: number | "timeout";
  readonly stdout: string;
  readonly stderr: string;
  readonly cause?: Error;
}

/** The time limit of each command. */
export const TIMEOUT_MS = 30_000;
const OUTPUT_BYTES_MAX = 64 * 2 ** 20;

const PACKAGES: Readonly<Record<string, string>> = {
  ip: "iproute2",
  nft: "nftables",
  nsenter: "util-linux",
  perl: "perl-base",
  unshare: "util-linux",
  wg: "wireguard-tools",
};

/**
 * Node gives a child a socket as standard input, which nftables 0.9.8 and 1.0.9 refuse. A here-document
 * is a pipe or a file, and unlike a pipeline it leaves the program as the process that a timeout kills.
 */
const WITH_PIPED_INPUT = ["sh", "-c", 'exec "$@" <<END\n$(cat)\nEND', "sh"];

/** Well below the kernel's limit for one argument. */
const ARGUMENT_LENGTH_MAX = 32_768;

/** Rules in an argument are one transaction too, and need no `sh` and `cat`. */
function nftCommand(command: readonly string[], rules: string): string[] {
  const fits = command.join(" ") === "nft -f -" && rules.length <= ARGUMENT_LENGTH_MAX;
  return fits ? ["nft", rules] : [...WITH_PIPED_INPUT, ...command];
}

/** Returns a {@link Run} that puts `prefix`, such as an `nsenter` command, before each command. */
export function commandRunner(prefix: readonly string[] = []): Run {
  return runnerOf((command, input) => spawnDirectly([...prefix, ...command], input));
}

/** Returns a {@link Run} that starts its programs with `execute`. */
export function runnerOf(
  execute: (command: readonly string[], input: string) => Promise<Outcome>,
): Run {
  return async (command, input = "") => {
    const [program = ""] = command;
    const isRules = program === "nft" && input !== "";
    const outcome = await execute(isRules ? nftCommand(command, input) : command, input);
    if (outcome.status !== 0) throw errorOf(program, outcome);
    return outcome.stdout;
  };
}

function spawnDirectly([file = "", ...args]: readonly string[], input: string): Promise<Outcome> {
  return new Promise((resolve) => {
    const limits = { timeout: TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX };
    const child = execFile(file, args, limits, (cause, stdout, errors) => {
      if (cause === null) return resolve({ status: 0, stdout, stderr: errors });
      const { code, killed } = cause;
      if (typeof code === "string") {
        const stderr = code === "ENOENT" ? `${file}: not found` : cause.message;
        return resolve({ status: 1, stdout, stderr, cause });
      }
      resolve({ status: killed ? "timeout" : (code ?? 1), stdout, stderr: errors, cause });
    });
    // A program that exits early reports its own error.
    child.stdin?.on("error", () => undefined).end(input);
  });
}

function errorOf(program: string, { status, stderr, cause }: Outcome): NetworkError {
  const missing = /(\S+): (?:command )?not found/.exec(stderr)?.[1];
  if (missing !== undefined) {
    const hint = `install the package ${PACKAGES[missing] ?? missing}`;
    return new NetworkError("missing-program", `${missing} is not on PATH`, { hint });
  }

  const output = stderr.trim().split("\n").slice(0, 2).join(": ").slice(0, 400);
  const reason = status === "timeout" ? `no result within ${TIMEOUT_MS / 1000} s` : output;
  const message = `${program} failed: ${reason || `status ${status}`}`;
  return new NetworkError("command-failed", message, { cause });
}

/** Runs shell lines in one process, up to the first failure. They may contain only validated values. */
export function runScript(run: Run, lines: readonly string[]): Promise<string> {
  // The braces keep the commands from reading the rest of the script as their input.
  return run(["sh", "-e"], `{\n${lines.join("\n")}\n} </dev/null\n`);
}

/** Returns the shell lines that pipe text into a command. */
export function withInput(command: string, lines: readonly string[]): string[] {
  return [`${command} <<'END'`, ...lines, "END"];
}

/** Tells whether a command succeeds. */
export function succeeds(run: Run, command: readonly string[]): Promise<boolean> {
  return run(command).then(
    () => true,
    () => false,
  );
}
