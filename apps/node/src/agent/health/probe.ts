import { get } from "node:http";
import { connect } from "node:net";
import { messageOf } from "@flotilla/internal";
import type { ExecCommand, HealthCheck } from "@flotilla/units";
import type { CheckExit } from "./check-output.js";

/** Runs a command in a service's sandbox. Resolves to undefined if the service is not running. */
export type RunInSandbox = (
  command: ExecCommand,
  signal: AbortSignal,
) => Promise<CheckExit | undefined>;

/** Probes a service. Returns the reason for a failure, or undefined on success. */
export async function probe(
  check: HealthCheck,
  { host, run }: { readonly host: string; readonly run: RunInSandbox },
  signal: AbortSignal,
): Promise<string | undefined> {
  if (check.type === "exec") return probeByCommand(check.command, run, signal);
  const at = `${host.includes(":") ? `[${host}]` : host}:${check.port}`;
  try {
    if (check.type === "tcp") {
      await reach(host, check.port, signal);
      return undefined;
    }
    const url = `http://${at}${check.path}`;
    const status = await statusOf(url, signal);
    return status < 400 ? undefined : `${url} returned status ${status}`;
  } catch (error) {
    const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
    return `${at}: ${messageOf(cause)}`;
  }
}

async function probeByCommand(
  command: ExecCommand,
  run: RunInSandbox,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const exit = await run(command, signal);
    if (signal.aborted) return `${command.path} timed out`;
    if (exit === undefined) return "the unit is not running";
    if (exit.type === "signaled") return `${command.path} was killed by ${exit.signal}`;
    const passed = exit.code === 0 || command.ignoreFailure;
    const output = exit.output ? `: ${exit.output}` : "";
    return passed ? undefined : `${command.path} exited with ${exit.code}${output}`;
  } catch (error) {
    return `${command.path}: ${messageOf(error)}`;
  }
}

/** Not with `fetch`, which refuses the ports that browsers block, such as 6000 and 10080. */
function statusOf(url: string, signal: AbortSignal): Promise<number> {
  return new Promise((resolve, reject) => {
    const headers = { accept: "*/*", "user-agent": "flotilla-health" };
    const request = get(url, { signal, headers, agent: false }, (response) => {
      resolve(response.statusCode ?? 0);
      // The body may never end.
      response.destroy();
    });
    request.on("error", reject);
    // After a 101 Switching Protocols response, neither handler above is called.
    request.on("close", () => reject(new Error("the connection closed without a final answer")));
  });
}

/** Names a check as a unit file does. */
export function describeCheck(check: HealthCheck): string {
  if (check.type === "exec") return `Exec=${check.command.path}`;
  return check.type === "tcp" ? `TCP=${check.port}` : `HTTP=${check.port}${check.path}`;
}

function reach(host: string, port: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, signal });
    socket.once("error", reject);
    socket.once("connect", () => {
      socket.destroy();
      resolve();
    });
  });
}
