import { randomUUID } from "node:crypto";
import { finished, Readable } from "node:stream";
import { abortable } from "@flotilla/internal";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { ContainerError } from "../errors.js";
import { RUN_OPTIONS } from "../known-options.js";
import type { ProcessExit, ProcessSpec, Runtime, Sandbox } from "../runtime.js";
import { openInputPipe } from "./input-pipe.js";
import { CollectedOutput, readerOf } from "./output.js";
import type { RunOptions, RunResult } from "./types.js";

const OUTPUT_BYTES_MAX = 16 * 2 ** 20;
/** A timer with a longer delay fires at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const TIMED_OUT = Symbol("timed out");

/**
 * Runs one program to its end in a new sandbox, on the host or in a container. When the promise
 * settles, none of its processes is left, even if they detached.
 *
 * It resolves for any exit status, and after a timeout. It rejects if the program cannot be started
 * (`not-started`), a limit cannot be enforced (`resources`), the output exceeds `maxOutputBytes`
 * (`too-much-output`), `input` or `onOutput` fails, or the signal aborts.
 *
 * @example
 * ```ts
 * const { stdout } = await run(runtime, { command: ["sort"], input: "b\na\n", timeoutMs: 5_000 });
 * ```
 */
export async function run(runtime: Runtime, options: RunOptions): Promise<RunResult> {
  warnOfUnknownOptions("run", options, RUN_OPTIONS);
  const {
    command,
    input,
    timeoutMs,
    signal,
    sandbox: settings,
    onIgnoredLimits,
    onOutput,
    maxOutputBytes = OUTPUT_BYTES_MAX,
    ...spec
  } = options;
  // Every reason to stop early aborts this. The first one counts.
  const stop = new AbortController();
  const abort = (): void => stop.abort(signal?.reason);
  const source = input === undefined ? undefined : readableOf(input);
  if (source) finished(source, { writable: false }, (error) => error && stop.abort(error));
  let timer: NodeJS.Timeout | undefined;
  let sandbox: Sandbox | undefined;
  try {
    const path = checkOptions(options);
    signal?.throwIfAborted();
    signal?.addEventListener("abort", abort);
    if (timeoutMs !== undefined) timer = setTimeout(() => stop.abort(TIMED_OUT), timeoutMs);
    sandbox = await runtime.create({
      ...settings,
      id: settings?.id ?? `run-${randomUUID()}`,
      notify: false,
    });
    checkLimits(sandbox, onIgnoredLimits);
    const output = new CollectedOutput(maxOutputBytes);
    sandbox.onOutput = readerOf(onOutput ?? ((chunk) => output.add(chunk)), stop);
    using pipe = source && (await openInputPipe(source));
    const stdin = pipe && { stdin: { path: pipe.path } };
    const exit = await execute(
      sandbox,
      { ...spec, ...stdin, environment: spec.environment ?? {}, path, argv: command },
      stop.signal,
    );
    const timedOut = stop.signal.reason === TIMED_OUT;
    if (!timedOut) stop.signal.throwIfAborted();
    return {
      exit,
      stdout: output.of("stdout"),
      stderr: output.of("stderr"),
      timedOut,
      oomKilled: await sandbox.oomKilled(),
    };
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
    // This releases a blocked `onOutput`, for which the deletion would wait.
    stop.abort();
    source?.destroy();
    await sandbox?.delete();
  }
}

/** Returns the program. */
function checkOptions({ command, timeoutMs = 1 }: RunOptions): string {
  if (!Array.isArray(command) || !command[0]) {
    throw new ContainerError("invalid-argument", 'command must be a list such as ["ls", "-l"]');
  }
  if (!(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX)) {
    const message = `timeoutMs must be from 1 to ${TIMEOUT_MS_MAX}; leave it out for no limit`;
    throw new ContainerError("invalid-argument", message);
  }
  return command[0];
}

function checkLimits({ ignoredLimits = [] }: Sandbox, report: RunOptions["onIgnoredLimits"]): void {
  if (ignoredLimits.length === 0) return;
  if (report === undefined) {
    throw new ContainerError(
      "resources",
      `this machine cannot enforce ${ignoredLimits.join(", ")}; run as root, or give onIgnoredLimits to run without them`,
    );
  }
  report(ignoredLimits);
}

function readableOf(input: NonNullable<RunOptions["input"]>): Readable {
  if (input instanceof Readable) return input;
  const isWhole = typeof input === "string" || input instanceof Uint8Array;
  return Readable.from(isWhole ? [input] : input, { objectMode: false });
}

/** Runs the process until it exits. If the signal aborts first, kills the sandbox's processes. */
async function execute(
  sandbox: Sandbox,
  spec: ProcessSpec,
  signal: AbortSignal,
): Promise<ProcessExit> {
  if (signal.reason !== TIMED_OUT) signal.throwIfAborted();
  const { executed, exited } = await sandbox.exec(spec);
  // A container's first process may appear only after the first kill.
  for (const step of [executed, exited]) {
    await abortable<unknown>(step, signal).catch(() => sandbox.signalAll("SIGKILL"));
    await step;
  }
  const failure = await executed;
  if (failure === undefined || signal.aborted) return exited;
  const message = `cannot run ${spec.path}: ${failure.message}`;
  throw new ContainerError("not-started", message, { cause: failure });
}
