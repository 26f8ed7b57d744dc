import type { Promotion } from "@flotilla/client";
import { streamJob } from "../../api/job-stream.js";
import type { Router } from "../../api/router.js";
import { nameOfMachine } from "../../state/roster.js";
import { conflict, runMove, unknownVolume, type VolumeMove, volumeName } from "../volumes/index.js";
import type { StandbyContext } from "./context.js";
import { planFailover } from "./controller/failover.js";
import { promotionObstacle } from "./controller/next-step.js";
import { observe } from "./controller/observe.js";
import { stateOf } from "./state.js";

/** Adds the route with which an operator promotes a standby. */
export function standbyRoutes(router: Router, context: StandbyContext): void {
  router.on("POST /flotilla/v1/volumes/:name/promote", async (call) => {
    const name = volumeName(call);
    await context.view.refresh();
    await streamJob(call.response, async (): Promise<Promotion> => {
      const result = await runMove(context, () => planPromotion(context, name), call.signal);
      const [failover] = context.view.records.volume.get(name)?.value.failovers ?? [];
      const { lossMs = 0, snapshotAt } = failover ?? {};
      return { ...result, lossMs, ...(snapshotAt !== undefined && { snapshotAt }) };
    });
  });
}

function planPromotion(context: StandbyContext, name: string): VolumeMove {
  const { view, groups } = context;
  if (!view.records.volume.has(name)) throw unknownVolume(name);
  const refusal = (reason: string, hint: string): Error =>
    conflict(`cannot promote the standby of volume ${name}: ${reason}`, hint);
  const group = groups.of(name);
  const facts = group && observe(context, group, Date.now());
  if (group === undefined || facts === undefined) {
    throw refusal(
      "it has none",
      `set x-flotilla: { standby: true } on the volume, or VolumePolicy=${name} standby=yes in its unit`,
    );
  }
  const { replica, primary } = facts;
  const machine = nameOfMachine(view, group.primary);
  const obstacle = promotionObstacle(facts);
  if (obstacle !== undefined || replica === undefined) {
    throw refusal(obstacle ?? "", "flotilla doctor shows what the standby needs");
  }
  if (primary !== "down" && stateOf(view, name)?.progress?.error === undefined) {
    const hint = `flotilla volume move ${name} ${nameOfMachine(view, replica.machine)} loses nothing`;
    throw refusal(`its machine ${machine} is up`, hint);
  }
  return planFailover(group, replica, true);
}
