import type { Promotion } from "@flotilla/client";
import { streamJob } from "../../api/job-stream.js";
import { flagOption } from "../../api/query.js";
import type { Router } from "../../api/router.js";
import { runMove, volumeName } from "../volumes/index.js";
import type { StandbyContext } from "./context.js";
import { planPromotion } from "./promotion.js";

/** Adds the route with which an operator promotes a standby. */
export function standbyRoutes(router: Router, context: StandbyContext): void {
  router.on("POST /flotilla/v1/volumes/:name/promote", async (call) => {
    const name = volumeName(call);
    const force = flagOption(call.query, "force");
    await context.view.refresh();
    await streamJob(call.response, async (): Promise<Promotion> => {
      const result = await runMove(context, () => planPromotion(context, name, force), call.signal);
      const [failover] = context.view.records.volume.get(name)?.value.failovers ?? [];
      const { lossMs = 0, snapshotAt } = failover ?? {};
      return { ...result, lossMs, ...(snapshotAt !== undefined && { snapshotAt }) };
    });
  });
}
