import * as v from "valibot";
import { rebalance } from "../engine/placement/rebalance.js";
import { checked } from "./checked.js";
import { sendJson } from "./http-errors.js";
import { type Router, readJson } from "./router.js";

export const RebalanceSchema = v.strictObject({
  atMost: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(1_000)),
});

/** Registers the route that rebalances the cluster on request. */
export function rebalanceRoute(router: Router, options: Parameters<typeof rebalance>[1]): void {
  router.on("POST /flotilla/v1/rebalance", async ({ request, response, signal }) => {
    const { atMost } = checked(RebalanceSchema, await readJson(request));
    sendJson(response, 200, await rebalance(atMost, options, signal));
  });
}
