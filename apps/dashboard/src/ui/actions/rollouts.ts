import type { RolloutInfo, RolloutRevision } from "@flotilla/client";
import { call } from "../api/http.js";
import { nameOf } from "../state/cluster.js";
import type { Action } from "./action.js";

/** Promote and roll back, as far as they apply. `history` is oldest first. */
export function rolloutActions(
  { name, phase }: RolloutInfo,
  history: readonly RolloutRevision[],
): Action[] {
  const common = { subject: nameOf(name).text, role: "deploy", isDisruptive: true } as const;
  const parameters = { name };
  const actions: Action[] = [];
  const latest = history.at(-1);
  if (latest === undefined) return actions;
  if (phase === "paused") {
    actions.push({
      ...common,
      verb: "Promote",
      explanation: "The remaining instances are updated.",
      prepare: async () => ({
        plan: { deploy: { name, content: latest.content } },
        apply: (acceptance) =>
          call("POST /flotilla/v1/rollouts/:name/promote", { parameters, acceptance }),
      }),
    });
  }
  const previous = history.findLast((one) => one.hash !== latest.hash && one.phase === "done");
  if (previous !== undefined && phase !== "reverted" && phase !== "reverting") {
    actions.push({
      ...common,
      verb: "Roll back",
      explanation: "The instances return to the previous version in a rolling update.",
      prepare: async () => ({
        plan: { deploy: { name, content: previous.content } },
        diff: { from: latest.content, to: previous.content },
        apply: (acceptance) =>
          call("POST /flotilla/v1/rollouts/:name/revert", { parameters, acceptance }),
      }),
    });
  }
  return actions;
}
