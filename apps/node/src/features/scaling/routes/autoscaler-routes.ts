import type {
  Acceptance,
  AutoscalePolicy,
  Autoscaler,
  AutoscaleStatus,
  PutAutoscale,
} from "@flotilla/client";
import { readText } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import { AUTOSCALE_LIMITS } from "@flotilla/units/internal";
import * as v from "valibot";
import { AcceptSchema, refuseUnaccepted } from "../../../api/acceptance.js";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import type { Peers } from "../../../api/peers.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { replicasOf } from "../../../state/rollouts/surge.js";
import { unknownUnit } from "../../../state/writes/registry.js";
import { withChange } from "../../../state/writes/settings.js";
import { countOf, numberedInstances, planCount } from "../instances.js";
import { baseOf, checkPolicy, policyText, withDefaults } from "../policy.js";
import type { ScaleChange } from "../scaler.js";
import { secondWriterOf } from "../second-writers.js";
import { sidekicksOf, withSidekicks } from "../sidekicks.js";
import { lostUploadWrites, worthOf } from "../written-uploads.js";
import { applyChange, type ScalingContext, templateOf } from "./context.js";

const STATUSES = "GET /flotilla/v1/local/autoscalers";
const NOT_YET: AutoscaleStatus = { kind: "stabilising", reason: "collecting the first metrics" };

const within = ({ min, max }: { readonly min: number; readonly max: number }) =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));

const PolicySchema = v.strictObject({
  min: v.exactOptional(within(AUTOSCALE_LIMITS.count)),
  max: v.exactOptional(within(AUTOSCALE_LIMITS.count)),
  cpu: v.exactOptional(v.nullable(within(AUTOSCALE_LIMITS.percent))),
  memory: v.exactOptional(v.nullable(within(AUTOSCALE_LIMITS.percent))),
  intervalMs: v.exactOptional(within(AUTOSCALE_LIMITS.intervalMs)),
  upWindowMs: v.exactOptional(within(AUTOSCALE_LIMITS.windowMs)),
  downWindowMs: v.exactOptional(within(AUTOSCALE_LIMITS.windowMs)),
  accept: AcceptSchema,
});

/** The parts of the daemon that {@link autoscalerRoutes} uses. */
export interface AutoscalerRoutesOptions extends ScalingContext {
  readonly peers: Peers;
  readonly machineId: string;
  /** The evaluations of this machine's controller. */
  readonly statuses: () => Readonly<Record<string, AutoscaleStatus>>;
}

/** Adds the routes that list, set and remove autoscaling policies. */
export function autoscalerRoutes(router: Router, options: AutoscalerRoutesOptions): void {
  router
    .on(STATUSES, ({ response }) => sendJson(response, 200, options.statuses()), { workers: true })
    .on("GET /flotilla/v1/autoscalers", async ({ response, signal }) => {
      const templates = [...options.policies.candidates()].sort();
      const statusOf = templates.length === 0 ? () => NOT_YET : await fromLeader(options, signal);
      const all = templates.flatMap((name) => describe(name, statusOf(name), options) ?? []);
      sendJson(response, 200, all);
    })
    .on("PUT /flotilla/v1/autoscalers/:name", async (call) => {
      const template = templateOf(call);
      const { accept = [], ...change } = checked(PolicySchema, await readJson(call.request));
      await options.view.refresh();
      await applyChange(options, () => {
        const policy = changedPolicy(options.policies.of(template)?.policy, change);
        return setting(template, policy, { accept }, options);
      });
      const info = describe(template, NOT_YET, options);
      if (info === undefined) throw unknownUnit(template);
      sendJson(call.response, 200, info);
    })
    .on("DELETE /flotilla/v1/autoscalers/:name", async (call) => {
      const template = templateOf(call);
      await applyChange(options, () => removal(template, options));
      call.response.writeHead(204).end();
    });
}

/** Returns a policy after a change. Throws NodeError if it is incomplete. */
function changedPolicy(
  present: AutoscalePolicy | undefined,
  change: PutAutoscale,
): AutoscalePolicy {
  const max = change.max ?? present?.max;
  if (max === undefined) throw new NodeError("bad-request", "max is required");
  const policy = withChange(present ?? withDefaults({ max }), change);
  if (policy.min > max) throw new NodeError("bad-request", "min must not exceed max");
  if ((policy.cpu ?? policy.memory) !== undefined) return policy;
  throw new NodeError("bad-request", "a cpu or memory target is required");
}

function setting(
  template: string,
  policy: AutoscalePolicy,
  acceptance: Acceptance,
  context: ScalingContext,
): ScaleChange {
  const { view, policies } = context;
  const unit = policies.unitOf(template);
  if (unit === undefined) throw unknownUnit(template);
  const instances = numberedInstances(template, view);
  checkPolicy(template, policy, unit, instances);
  const accepted = policy.max > 1 ? acceptSecondWriters(template, acceptance, context) : [];
  const from = countOf(instances);
  const to = Math.min(policy.max, Math.max(policy.min, from));
  const plan = planCount(template, instances, to, (name) => worthOf(name, view));
  refuseUnaccepted(lostUploadWrites(withSidekicks(template, plan, view), view), acceptance);
  const reason = `the policy is now ${policyText(policy)}`;
  const decision = { kind: "policy", from, to, reason };
  return { template, plan, policy, accepted, decision, ...acceptance };
}

/**
 * Returns the names of the consequences that several instances have. The autoscaler cannot ask, so this throws
 * unless the request accepts them, or the template may have several instances already.
 */
function acceptSecondWriters(
  template: string,
  { accept = [] }: Acceptance,
  { view, policies }: ScalingContext,
): string[] {
  const templates = [template, ...sidekicksOf(template, view)];
  const consequences = templates.flatMap((one) => secondWriterOf(one, view) ?? []);
  const { accepted = [] } = view.records.autoscaler.get(template)?.value ?? {};
  const hasSeveral =
    replicasOf(template, view).length > 1 || (policies.declared(template)?.max ?? 1) > 1;
  if (!hasSeveral) refuseUnaccepted(consequences, { accept: [...accept, ...accepted] });
  return consequences.map(({ name }) => name);
}

function removal(template: string, { view, policies }: ScalingContext): ScaleChange {
  const source = policies.of(template)?.source;
  if (source === undefined) {
    throw new NodeError("not-found", `${template} is not autoscaled`, {
      hint: "flotilla autoscale ls lists the policies",
    });
  }
  if (source === "file") {
    throw new NodeError("bad-request", `the policy of ${template} is in its unit or Compose file`, {
      hint: `remove it there and deploy again, or fix the count: flotilla autoscale ${template} --min N --max N`,
    });
  }
  const declared = policies.declared(template);
  const reason = declared
    ? `the policy of the unit file applies again: ${policyText(declared)}`
    : "the policy was removed";
  const count = countOf(numberedInstances(template, view));
  return { template, policy: null, decision: { kind: "policy", from: count, to: count, reason } };
}

function describe(
  template: string,
  status: AutoscaleStatus,
  { view, policies }: ScalingContext,
): Autoscaler | undefined {
  const [active, unit] = [policies.of(template), policies.unitOf(template)];
  if (active === undefined || unit === undefined) return undefined;
  const count = countOf(numberedInstances(template, view));
  const { decisions = [] } = view.records.autoscaler.get(template)?.value ?? {};
  return { template, ...active, count, base: baseOf(unit), status, decisions };
}

/** Evaluations exist only in the leader's memory. */
async function fromLeader(
  { view, peers, machineId, statuses }: AutoscalerRoutesOptions,
  signal: AbortSignal,
): Promise<(template: string) => AutoscaleStatus> {
  const leader = view.engine?.value;
  if (leader === undefined) return () => ({ kind: "unknown", reason: "the engine has no leader" });
  try {
    const known: ReturnType<typeof statuses> =
      leader === machineId
        ? statuses()
        : JSON.parse(await readText(await peers.open(leader, { route: STATUSES, signal })));
    return (template) => known[template] ?? NOT_YET;
  } catch (error) {
    const reason = `the leader does not answer: ${messageOf(error)}`;
    return () => ({ kind: "unknown", reason });
  }
}
