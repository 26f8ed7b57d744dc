// A repository's server and content are not trusted, so everything that reads them runs in a sandbox.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import { GIT_LIMITS } from "@flotilla/client";
import ENTER_SCRIPT from "./enter.sh?raw";
import GIT_SCRIPT from "./git.sh?raw";

/** The user in the sandbox. No distribution assigns this ID, and unlike `nobody` no other service has it. */
export const USER_ID = 65_531;

/** The sandbox's own files and directories, and those of Git. */
const OWN_FILES = 200;
const STDOUT_MAX = 1_048_576;
const STDERR_MAX = 8_192;

/** One run of `git.sh`. */
export interface SandboxRun {
  /** A private directory. The sandbox is mounted in it, in a namespace of its own. */
  readonly workDirectory: string;
  /** The script's variables. They must hold no credential. */
  readonly environment: Readonly<Record<string, string>>;
  readonly credential: string;
  readonly trust: string;
  /** The program to run afterwards, with the API's socket and its standard input. */
  readonly program?: { readonly file: string; readonly socket: string; readonly input: string };
  /** Is called when the first output arrives. */
  readonly onOutput?: () => void;
  /** Kills all processes of the sandbox. The run then resolves with the status null. */
  readonly signal: AbortSignal;
}

/** The end of a run. The outputs are cut off at a limit. */
export interface SandboxResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `git.sh`, and perhaps the program, in a sandbox. No process, mount or file outlasts the call. */
export async function runSandbox(run: SandboxRun): Promise<SandboxResult> {
  const { workDirectory, program, signal } = run;
  const argv = [
    ...["--pdeathsig", "KILL", "--no-new-privs"],
    ...["unshare", "--mount", "--ipc", "--pid", "--fork", "--kill-child"],
    ...["sh", "-c", ENTER_SCRIPT, "flotilla-git"],
    ...(program ? [process.execPath, program.file, program.socket] : []),
  ];
  const env = {
    ...run.environment,
    PATH: "/usr/bin:/bin",
    GIT_SCRIPT,
    USER_ID: String(USER_ID),
    BYTES_MAX: String(GIT_LIMITS.bytes),
    FILES_MAX: String(GIT_LIMITS.files + OWN_FILES),
  };
  // Without a session of its own, ssh could reach the daemon's terminal.
  const options = { cwd: workDirectory, env, detached: true, stdio: Array(5).fill("pipe") };
  const child = spawn("setpriv", argv, options);
  const kill = (): void => void child.kill("SIGKILL");
  signal.addEventListener("abort", kill);
  using _listening = { [Symbol.dispose]: () => signal.removeEventListener("abort", kill) };
  if (signal.aborted) kill();

  const inputs = { 0: program?.input ?? "", 3: run.credential, 4: run.trust };
  for (const [descriptor, text] of Object.entries(inputs)) {
    const pipe = child.stdio[Number(descriptor)] as Writable & Readable;
    // The sandbox may fail before it reads.
    pipe.on("error", () => undefined).end(text);
    if (descriptor !== "0") pipe.resume();
  }
  const output = { stdout: "", stderr: "" };
  child.stdout!.setEncoding("utf8").on("data", (text: string) => {
    if (output.stdout === "") run.onOutput?.();
    if (output.stdout.length < STDOUT_MAX) output.stdout += text;
  });
  child.stderr!.setEncoding("utf8").on("data", (text: string) => {
    output.stderr = (output.stderr + text).slice(-STDERR_MAX);
  });
  const [status] = await once(child, "close");
  return { status, ...output };
}
