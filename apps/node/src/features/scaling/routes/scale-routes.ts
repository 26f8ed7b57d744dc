import type { Consequence, ScalePlan } from "@flotilla/client";
import { INSTANCES_MAX } from "@flotilla/internal";
import * as v from "valibot";
import { AcceptSchema, refuseUnaccepted } from "../../../api/acceptance.js";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { numberOption } from "../../../api/query.js";
import { type Router, readJson } from "../../../api/router.js";
import type { DeployChange } from "../../../api/unit-changes.js";
import { NodeError } from "../../../errors.js";
import { countOf, numberedInstances, planRange, refuseSharedNames } from "../instances.js";
import type { ScaleChange } from "../scaler.js";
import { secondWriters } from "../second-writers.js";
import { withSidekicks } from "../sidekicks.js";
import { lostUploadWrites } from "../written-uploads.js";
import { applyChange, type ScalingContext, templateOf } from "./context.js";

const ScaleSchema = v.strictObject({
  count: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(INSTANCES_MAX)),
  keepTemplate: v.optional(v.boolean(), false),
  accept: AcceptSchema,
});

/** Adds the routes that plan and set the number of instances of a template. */
export function scaleRoutes(
  router: Router,
  context: ScalingContext,
  deployChange?: DeployChange,
): void {
  router
    .on("GET /flotilla/v1/units/:name/scale", (call) => {
      const { count } = checked(ScaleSchema, { count: numberOption(call.query, "count") });
      const { plan, consequences } = manualChange(templateOf(call), count, context);
      sendJson(call.response, 200, { ...plan, ...(consequences.length > 0 && { consequences }) });
    })
    .on("PUT /flotilla/v1/units/:name/scale", async (call) => {
      const template = templateOf(call);
      const { count, keepTemplate, ...acceptance } = checked(
        ScaleSchema,
        await readJson(call.request),
      );

      const planned = manualChange(template, count, context);
      refuseUnaccepted(planned.consequences, acceptance);
      const change = { type: "scale", unit: template, count } as const;
      if (await deployChange?.(change, { ...call, ...acceptance })) {
        return sendJson(call.response, 200, planned.plan);
      }

      const attempts = await applyChange(context, () => {
        const { consequences, ...change } = manualChange(template, count, context);
        refuseUnaccepted(consequences, acceptance);
        // Clients start the instances of a planned change themselves, so only the result has sidekicks.
        const plan = withSidekicks(template, change.plan, context.view);
        return { ...change, ...acceptance, plan, keepTemplate: keepTemplate && count === 0 };
      });
      // An attempt that was overtaken may have written a part of its plan.
      const all = (list: "start" | "remove"): string[] => [
        ...new Set(attempts.flatMap(({ plan }) => plan?.[list] ?? [])),
      ];
      sendJson(call.response, 200, { start: all("start"), remove: all("remove") });
    });
}

function manualChange(
  template: string,
  count: number,
  context: ScalingContext,
): ScaleChange & { readonly plan: ScalePlan; readonly consequences: Consequence[] } {
  const instances = numberedInstances(template, context.view);
  const plan = planRange(template, instances, count);
  const whole = withSidekicks(template, plan, context.view);
  refuseSharedNames(whole, context.view);
  const consequences = [
    ...secondWriters(whole, context.view),
    ...lostUploadWrites(whole, context.view),
    ...context.scaler.launchConsequences(whole),
  ];

  const policy = context.policies.of(template)?.policy;
  if (policy === undefined) return { template, plan, consequences };
  const { min, max } = policy;
  if (count !== 0 && (count < min || count > max)) {
    const message = `cannot scale ${template} to ${count}: it is autoscaled between ${min} and ${max} instances`;
    const option = count < min ? "--min" : "--max";
    throw new NodeError("bad-request", message, {
      hint: `change the bounds first: flotilla autoscale ${template} ${option} ${count}`,
    });
  }
  const from = countOf(instances);
  const decision = { kind: "manual", from, to: count, reason: "scaled manually" };
  return { template, plan, consequences, decision: from === count ? undefined : decision };
}
