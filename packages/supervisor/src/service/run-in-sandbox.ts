import { addAbortListener } from "node:events";
import { shellExitCode } from "../container/shell-exit-code.js";
import type { ProcessExit, ProcessSpec, Sandbox } from "../runtime.js";
import type { ExecOptions } from "../types.js";
import { hangUpForegroundJob } from "./foreground-job.js";

const KILLED: ProcessExit = { type: "signaled", signal: "SIGKILL", coreDumped: false };

/**
 * Runs an ad hoc command in a service's sandbox and waits for it to exit. The service's terminal
 * and login settings are skipped, because applying them again would end the existing session.
 */
export async function runInSandbox(
  sandbox: Sandbox,
  { terminal: _terminal, login: _login, ...spec }: ProcessSpec,
  options: ExecOptions,
): Promise<ProcessExit> {
  const { signal, onStarted, onFailed } = options;
  const streams = contextOf(spec, options);
  const running = await sandbox.exec({
    ...spec,
    ...streams,
    ...(spec.container === "enter" && overridesOf(options)),
    environment: { ...streams.environment, ...options.environment },
  });
  // It may have exited.
  const send = (name: string): void => void sandbox.signal(running.pid, name).catch(() => {});
  const kill = (): void => {
    const killCommand = (): void => send("SIGKILL");
    if (options.killsChildren && sandbox.killTree) sandbox.killTree(running.pid).catch(killCommand);
    else if (options.terminal)
      hangUpForegroundJob(sandbox, running.pid).then(killCommand, killCommand);
    else killCommand();
  };
  using _abort = addAbortListener(signal, kill);
  const failure = await running.executed;
  if (failure) {
    onFailed?.(failure.message);
    const isShellLike = spec.container === "enter" && failure.step === "EXEC";
    return {
      type: "exited",
      code: isShellLike ? shellExitCode(failure.message) : failure.exitCode,
    };
  }
  onStarted?.(send);
  const exit = await running.exited;
  // A script may run to its end once the child that it waits for is killed.
  return signal.aborted && options.killsChildren ? KILLED : exit;
}

function overridesOf({ user: given = "", workingDirectory }: ExecOptions): Partial<ProcessSpec> {
  const [user, group] = given.split(":");
  return {
    ...(user && { user }),
    ...(group && { group }),
    ...(workingDirectory && { workingDirectory }),
  };
}

function contextOf(
  { environment }: ProcessSpec,
  { stdin = "/dev/null", stdout = "/dev/null", stderr = "/dev/null", terminal }: ExecOptions,
): Pick<ProcessSpec, "stdin" | "stdout" | "stderr" | "environment"> {
  if (terminal === undefined) {
    return {
      environment,
      stdin: { path: stdin },
      stdout: { path: stdout, open: "overwrite" },
      stderr: { path: stderr, open: "overwrite" },
    };
  }
  return {
    environment: { ...environment, TERM: terminal.kind },
    stdin: { terminal: terminal.path, taken: "fail" },
    stdout: "stdin",
    stderr: "stdin",
  };
}
