import { openExec } from "@flotilla/client/internal";
import { freeChunk } from "@flotilla/internal/node";
import { NodeError } from "../../errors.js";
import { type MachinesOfUnit, machinesOf } from "../machines-of.js";
import { noteOutcome } from "../observed-request.js";
import type { Peers } from "../peers.js";
import type { Call, Router } from "../router.js";
import { unitName } from "../unit-routes.js";
import { type ExecRequest, readExecRequest } from "./exec-request.js";
import { ExecResponse } from "./exec-response.js";
import { type CommandHost, runHere } from "./run-here.js";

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
      await untilEnd(call, exec, (response) => runHere(call, exec, response, options));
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
      await untilEnd(call, exec, (response) =>
        machine === options.machineId
          ? runHere(call, exec, response, options)
          : runThere(call, exec, response, machine, options),
      );
    });
}

/**
 * Runs the command. If the response has already begun, an error is reported as the `end` message.
 */
async function untilEnd(
  call: Call,
  { input }: ExecRequest,
  run: (response: ExecResponse) => Promise<void>,
): Promise<void> {
  using response = new ExecResponse(call, { hasInput: input !== undefined });
  try {
    await run(response);
  } catch (error) {
    const cause = input?.failure ?? error;
    if (!call.response.headersSent || !NodeError.is(cause)) throw error;
    noteOutcome(call.request, { error: cause });
    response.end({ type: "end", reason: cause.message });
  }
}

/** Runs the command on another machine, which may use another form of messages than the client. */
async function runThere(
  { parameters, signal }: Call,
  { command, input }: ExecRequest,
  response: ExecResponse,
  machine: string,
  { peers }: ExecRoutesOptions,
): Promise<void> {
  const { name } = unitName(parameters);
  const route = `POST /flotilla/v1/local/units/${encodeURIComponent(name)}/exec` as const;
  const request = { route, body: command, signal };
  const output = await openExec((fields) => peers.open(machine, { ...request, ...fields }), input);
  response.begin();
  for await (const message of output) {
    if (message.type === "end") return response.end(message);
    await response.send(message);
    freeChunk(message.data);
  }
  throw new NodeError("machine-unreachable", "the connection to the command's machine was closed");
}
