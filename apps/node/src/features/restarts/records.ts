import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";
import { FailureSchema } from "../../state/kinds/rollouts.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

const PartSchema = fields({
  unit: v.string(),
  /** Only a global unit's parts have one. Other units are restarted wherever they are. */
  machine: v.exactOptional(v.string()),
  restarted: v.boolean(),
  /** It was out of service before its turn, so it need not recover. */
  excused: v.exactOptional(v.boolean()),
});

const RestartSchema = fields({
  parts: v.array(PartSchema),
  /** The index of the part that is being restarted, and its state's `changedAt` before that. */
  current: v.exactOptional(fields({ index: v.number(), changedAt: v.number() })),
  healthyMs: v.number(),
  deadlineMs: v.number(),
  awaitLast: v.boolean(),
  phase: v.picklist(["running", "done", "failed"]),
  reason: v.string(),
  failure: v.exactOptional(FailureSchema),
});

/** One unit, or one machine's share of a global unit. */
export type RestartPart = v.InferOutput<typeof PartSchema>;
/** The latest rolling restart of a template or unit. */
export type RestartRecord = v.InferOutput<typeof RestartSchema>;

/** Record kinds for rolling restarts. */
export const RESTART_KINDS = {
  restart: { folder: "restarts", schema: RestartSchema, writer: "manager", followers: "managers" },
} as const;

/** Tells whether a rolling restart of a template or unit is in progress. */
export function isRestarting(view: ClusterView, name: string): boolean {
  return view.records.restart.get(name)?.value.phase === "running";
}

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof RESTART_KINDS> {}
}
