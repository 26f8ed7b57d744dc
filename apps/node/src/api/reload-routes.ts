import type { RestartResult } from "@flotilla/client";
import { readText } from "@flotilla/client/internal";
import { type LocalSupervisor, SupervisorError } from "@flotilla/supervisor";
import { NodeError } from "../errors.js";
import { sendJson } from "./http-errors.js";
import { type MachinesOfUnit, machinesOf } from "./machines-of.js";
import type { Peers } from "./peers.js";
import type { Call, Router } from "./router.js";
import { unitName } from "./unit-routes.js";

export interface ReloadRoutesOptions extends MachinesOfUnit {
  readonly supervisor: Pick<LocalSupervisor, "reload" | "status">;
  readonly machineId: string;
  readonly peers: Peers;
}

/** A machine answers once ExecReload= has ended. The reload outlasts a timeout. */
const RELOAD_MS = 200_000;

/** Registers the route that reloads a unit, and the one to which it forwards on the unit's machines. */
export function reloadRoutes(router: Router, options: ReloadRoutesOptions): void {
  router
    .on("POST /flotilla/v1/local/units/:name/reload", async ({ response, parameters }) => {
      sendJson(response, 200, await reloadHere(unitName(parameters).name, options));
    })
    .on("POST /flotilla/v1/units/:name/reload", async (call) => {
      const results: RestartResult[] = [];
      for (const machine of machinesOf(call, options)) {
        const answer = await reloadOn(machine, call, options.peers);
        results.push(answer);
        // A configuration that one machine rejects should not reach the others.
        if (answer.result !== "done") break;
      }
      sendJson(call.response, 200, results);
    });
}

async function reloadOn(machine: string, call: Call, peers: Peers): Promise<RestartResult> {
  const { name } = unitName(call.parameters);
  const route = `POST /flotilla/v1/local/units/${encodeURIComponent(name)}/reload` as const;
  const response = await peers.open(machine, { route, signal: call.signal, timeoutMs: RELOAD_MS });
  return JSON.parse(await readText(response)) as RestartResult;
}

async function reloadHere(
  name: string,
  { supervisor, machineId }: ReloadRoutesOptions,
): Promise<RestartResult> {
  const { active = "not loaded" } = (await supervisor.status(name)) ?? {};
  if (active !== "active" && active !== "reloading") {
    throw new NodeError("not-launched", `cannot reload ${name}: it is ${active}`, {
      hint: `only an active unit can be reloaded; see flotilla status ${name}`,
    });
  }

  try {
    return { machine: machineId, result: await supervisor.reload(name) };
  } catch (error) {
    if (!SupervisorError.is(error) || error.code !== "refused") throw error;
    throw new NodeError("bad-request", `cannot reload ${name}: it has no reload command`, {
      hint: `add ExecReload=, or ReloadCmd= to a container, or run flotilla restart ${name}`,
    });
  }
}
