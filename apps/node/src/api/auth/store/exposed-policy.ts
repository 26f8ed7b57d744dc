import type { AccessPolicy, AppliedState } from "@flotilla/kv";
import type { Records } from "../../../state/records.js";
import { hasValues } from "../exposed/records.js";
import { folderRange, overlaps, singleKey } from "./key-ranges.js";
import type { PolicyContext } from "./policy-context.js";
import { workerPolicy } from "./worker-policy.js";

/**
 * The policy of an exposed worker. It cannot read the kinds that have units' values or that only managers
 * follow, except the records that it writes itself. It gets its units from the feed, which hides values.
 */
export function exposedPolicy(
  context: PolicyContext,
  state: AppliedState,
  machineId: string,
): AccessPolicy {
  const { keys } = context;
  const worker = workerPolicy(context, state, machineId);
  const closed = (Object.keys(keys.kinds) as (keyof Records)[])
    .filter((kind) => hasValues(keys, kind) || keys.kinds[kind].followers === "managers")
    .map((kind) => folderRange(keys.of(kind, "")));
  return {
    ...worker,
    reason: `machine ${machineId} is an exposed worker, which writes only its own records and reads units only from a manager's API`,
    mayRead(range) {
      if (!worker.mayRead(range)) return false;
      const isOwn = singleKey(range) !== undefined && worker.mayDelete(range);
      return isOwn || !closed.some((folder) => overlaps(folder, range));
    },
    mayCompareRevisions: worker.mayRead,
  };
}
