/** The helper's events for one sandbox. */
export interface SandboxEvents {
  output(pid: number, stream: 1 | 2, data: Buffer): void;
  /** Each of the attached `descriptors` must be stored or closed. */
  notify(pid: number, data: Buffer, descriptors: readonly string[]): void;
  warning(pid: number, step: string, message: string): void;
  empty(): void;
  /** The helper is gone, so the sandbox's processes must be killed without it. */
  lost(): void;
}

/** The helper's events for one process. */
export interface ProcessEvents {
  /** Called with the PID before any output of the process is delivered. */
  started?(pid: number): void;
  executed(failure: HelperFailure | undefined): void;
  /** The raw wait status. */
  exited(status: number): void;
}

/** The helper's report of why a process was not executed. */
export interface HelperFailure {
  readonly step: string;
  readonly exitCode: number;
  readonly message: string;
}

/** Reads the optional last fields of `executed` and `kept-process`. */
export function toFailure([step, code, message]: readonly string[]): HelperFailure | undefined {
  if (step === undefined) return undefined;
  return { step, exitCode: Number(code), message: message ?? "" };
}
