import { execFile } from "node:child_process";
import { CloudError } from "../errors.js";

const COMMAND_MS = 600_000;

/** A program to run. No shell reads its arguments. */
export interface HostCommand {
  readonly argv: readonly string[];
  /** Standard input. Secrets go here, to stay out of the process list. */
  readonly input?: string;
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** Runs the programs that applying a plan needs: the shadow tools, systemctl, hostname and flotillad. */
export interface Host {
  /** Resolves to the standard output. Rejects if the program fails. */
  run(command: HostCommand): Promise<string>;
}

/** Returns a host that starts real processes, for at most ten minutes each. */
export function createProcessHost(environment: Readonly<Record<string, string | undefined>>): Host {
  return {
    run: ({ argv, input, environment: more }) =>
      new Promise((resolve, reject) => {
        const [program = "", ...args] = argv;
        const options = { env: { ...environment, ...more }, timeout: COMMAND_MS };
        const child = execFile(program, args, options, (cause, stdout, stderr) => {
          if (cause === null) return resolve(stdout);
          const status = cause.killed ? "timed out" : `exit status ${cause.code ?? cause.signal}`;
          const reason = cause.code === "ENOENT" ? "not found on PATH" : stderr.trim() || status;
          reject(new CloudError("failed", `cannot run ${program}: ${reason}`, { cause }));
        });
        // A program may exit without reading its input; its exit status is what counts.
        child.stdin?.on("error", () => {}).end(input);
      }),
  };
}
