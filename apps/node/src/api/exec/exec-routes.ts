import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { EXEC_SILENCE_MS, readLines } from "@flotilla/client";
import { NodeError } from "../../errors.js";
import { type MachinesOfUnit, machinesOf } from "../machines-of.js";
import { noteOutcome } from "../observed-request.js";
import type { Peers } from "../peers.js";
import type { Call, Router } from "../router.js";
import { unitName } from "../unit-routes.js";
import { type ExecRequest, readExecRequest } from "./exec-request.js";
import { begin, type CommandHost, endWith, runHere } from "./run-here.js";

export interface ExecRoutesOptions extends MachinesOfUnit, CommandHost {
  readonly machineId: string;
  readonly peers: Peers;
}

/**
 * Registers the exec routes, which run a command in a service's sandbox on any of its machines and
 * stream the output.
 */
export function execRoutes(router: Router, options: ExecRoutesOptions): void {
  router
    .on("POST /flotilla/v1/local/units/:name/exec", async (call) => {
      const exec = await readExecRequest(call.request);
      await untilEnd(call, exec, () => runHere(call, exec, options));
    })
    .on("POST /flotilla/v1/units/:name/exec", async (call) => {
      const exec = await readExecRequest(call.request);
      const machines = machinesOf(call, options);
      const machine = exec.command.machine ?? machines[0] ?? "";
      if (!machines.includes(machine)) {
        throw new NodeError("not-found", `the unit is not on machine ${machine}`, {
          hint: `it is on ${machines.join(", ")}`,
        });
      }
      await untilEnd(call, exec, () =>
        machine === options.machineId
          ? runHere(call, exec, options)
          : runThere(call, exec, machine, options),
      );
    });
}

/**
 * Runs the command. If the response has already begun, an error is reported as the `end` message.
 */
async function untilEnd(
  call: Call,
  { input }: ExecRequest,
  run: () => Promise<void>,
): Promise<void> {
  try {
    await run();
  } catch (error) {
    const cause = input?.failure ?? error;
    if (!call.response.headersSent || !NodeError.is(cause)) throw error;
    noteOutcome(call.request, { error: cause });
    await endWith({ type: "end", reason: cause.message }, call, input);
  }
}

async function runThere(
  call: Call,
  { command, input }: ExecRequest,
  machine: string,
  { peers }: ExecRoutesOptions,
): Promise<void> {
  const { parameters, signal } = call;
  const { name } = unitName(parameters);
  const route = `POST /flotilla/v1/local/units/${encodeURIComponent(name)}/exec` as const;
  const answer = await peers.open(machine, { route, body: command, following: input, signal });
  await relayOutput(answer, call, input && { silenceMs: EXEC_SILENCE_MS });
}

/** Passes on the output of a command that runs on another machine. */
export async function relayOutput(
  answer: IncomingMessage,
  { response, signal }: Pick<Call, "response" | "signal">,
  limits?: { readonly silenceMs: number },
): Promise<void> {
  begin(response);
  let hasEnded = false;
  try {
    for await (const line of readLines(answer, limits)) {
      hasEnded ||= line.startsWith('{"type":"end"');
      if (!response.write(`${line}\n`)) await once(response, "drain", { signal });
    }
  } catch (error) {
    // A client disconnects as soon as it has the last message, which is not a failure.
    if (!hasEnded) throw error;
  }
  response.end();
}
