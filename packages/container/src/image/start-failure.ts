import type { SpawnFailure } from "../runtime.js";

const EXIT_CODES = { CHDIR: 200, EXEC: 203, USER: 217, GROUP: 216, NAMESPACE: 226 } as const;

/** A container cannot start. The launcher reports it as the process's {@link SpawnFailure}. */
export class StartFailure extends Error {
  readonly failure: SpawnFailure;

  constructor(step: keyof typeof EXIT_CODES, message: string) {
    super(message);
    this.failure = { step, exitCode: EXIT_CODES[step], message };
  }
}

/** A rejection handler that turns a file system error into a {@link StartFailure}. */
export function failing(operation: string): (error: unknown) => never {
  return (error) => {
    if (error instanceof StartFailure) throw error;
    const { message } = error as Error;
    // Node's messages end with the call and a host path, which says nothing to the user.
    const reason = /^E[A-Z]+: ([^,]+)/.exec(message)?.[1] ?? message;
    throw new StartFailure("NAMESPACE", `${operation}: ${reason}`);
  };
}
