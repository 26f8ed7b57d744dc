import { readText } from "@flotilla/client/internal";
import type { Supervisor } from "@flotilla/supervisor";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import type { Peers } from "../../../api/peers.js";
import { type Router, readJson } from "../../../api/router.js";
import { readUsage, type UsageSource } from "../usage.js";

const USAGE = "POST /flotilla/v1/local/usage";
/** The time for a machine's whole answer, in milliseconds. */
const ANSWER_MS = 10_000;

const RequestSchema = v.object({ units: v.array(v.string()) });
const amount = v.pipe(v.number(), v.minValue(0));
const SamplesSchema = v.array(
  v.object({
    unit: v.string(),
    pid: v.number(),
    atUsec: amount,
    cpuUsec: v.optional(amount),
    memoryBytes: v.optional(amount),
  }),
);

/** The parts of the daemon that {@link usageRoute} uses. */
export interface UsageRouteOptions {
  readonly supervisor: Pick<Supervisor, "status">;
  readonly peers: Peers;
  readonly machineId: string;
}

/** Serves this machine's counters to the leader, and returns the way to ask any machine. */
export function usageRoute(router: Router, options: UsageRouteOptions): UsageSource {
  const { supervisor, peers, machineId } = options;
  router.on(USAGE, async ({ request, response }) => {
    const { units } = checked(RequestSchema, await readJson(request));
    sendJson(response, 200, await readUsage(supervisor, units));
  });
  return async (machine, units) => {
    if (machine === machineId) return readUsage(supervisor, units);
    const signal = AbortSignal.timeout(ANSWER_MS);
    const answer = await peers.open(machine, { route: USAGE, body: { units }, signal });
    const samples = checked(SamplesSchema, JSON.parse(await readText(answer)));
    // A machine speaks only for its own units.
    return samples.filter(({ unit }) => units.includes(unit));
  };
}
