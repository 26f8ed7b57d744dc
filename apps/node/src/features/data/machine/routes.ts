import { readOutcome } from "@flotilla/client/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { streamJob } from "../../../api/job-stream.js";
import { type Router, readJson } from "../../../api/router.js";
import { isExposed } from "../../../state/membership/distant.js";
import type { FeatureContext } from "../../feature.js";
import { type AskMachine, OPERATIONS, SILENCE_MS_MAX } from "../protocol.js";
import { CheckpointSchema, checkpointFor } from "../records.js";
import type { Sessions } from "./sessions.js";

const ROUTE = "POST /flotilla/v1/local/checkpoints";

const RequestSchema = v.object({
  operation: v.picklist(OPERATIONS),
  id: v.pipe(v.string(), v.regex(/^[0-9a-z]{16}$/)),
  record: CheckpointSchema,
});

/** Adds the route through which the leader directs this machine. */
export function sessionRoute(router: Router, sessions: Pick<Sessions, "run">): void {
  router.on(ROUTE, async (call) => {
    const { operation, id, record } = checked(RequestSchema, await readJson(call.request));
    await streamJob(call.response, () => sessions.run(operation, id, record, call.signal));
  });
}

/** Returns the means to call that route, or this machine's sessions directly. */
export function askMachines(
  { peers, machineId, view }: Pick<FeatureContext, "peers" | "machineId" | "view">,
  own: Pick<Sessions, "run">,
): AskMachine {
  return async (machine, operation, id, record, signal) => {
    if (machine === machineId) return own.run(operation, id, record, signal);
    const sent = isExposed(view, machine) ? checkpointFor(record, machine) : record;
    const request = { body: { operation, id, record: sent }, signal, timeoutMs: SILENCE_MS_MAX };
    return readOutcome(await peers.open(machine, { route: ROUTE, ...request }));
  };
}
