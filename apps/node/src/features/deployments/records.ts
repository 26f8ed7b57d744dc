import type {
  Consequence,
  DeploymentFailure,
  DeploymentInfo,
  DeploymentUndo,
  ImageUpdate,
  ReachedContainer,
  RefusalCause,
  ServicePlan,
  ServiceVersion,
} from "@flotilla/client";
import * as v from "valibot";
import { fields, openCode, WarningSchema } from "../../state/kinds/kind.js";
import type { Claim } from "../ingress/index.js";

const FailureSchema: v.GenericSchema<DeploymentFailure> = fields({
  code: v.string(),
  message: v.string(),
});

const TaskSchema = fields({
  /** Empty for the cleanup. */
  service: v.string(),
  /** The template or global unit, if the task may update it. */
  unit: v.exactOptional(v.string()),
  action: v.string() as v.GenericSchema<ServicePlan["action"]>,
  deadlineMs: v.number(),
  patient: v.exactOptional(v.boolean()),
  /** A `data` task precedes all changes. The `undo` task after it runs only if it has failed. */
  role: v.exactOptional(v.picklist(["data", "undo"])),
  /** It starts or stops a one-off container, whose short name is in `service`. */
  isOneOff: v.exactOptional(v.boolean()),
  /** The `data` task stops services, so cancelling it must run the `undo` task. */
  stopsServices: v.exactOptional(v.boolean()),
  /** A container with the new file has been healthy, or may have been while no leader watched. */
  wasHealthy: v.exactOptional(v.boolean()),
  /** It has failed because a container could not be set up, or its program could not be executed. */
  notExecuted: v.exactOptional(v.boolean()),
  state: v.picklist(["waiting", "applying", "done", "failed", "reverted", "skipped"]),
  /** The index of the step that is next or in progress. */
  step: v.number(),
  failure: v.exactOptional(FailureSchema),
});

const ClaimsSchema = fields({
  /** `type` is an `Operation`. A `stop` or a plain `down` has none, and so never waits. */
  operations: v.array(fields({ type: v.string(), resources: v.array(v.string()) })),
  /** The images, secrets, config files and checkpoints that its program needs. */
  needs: v.array(v.string()),
  /** No other operation was in its way, so its tasks may run. */
  granted: v.exactOptional(v.boolean()),
});

const RouteSchema = fields({
  unit: v.string(),
  owner: v.string(),
  rule: fields({ host: v.string(), path: v.string() }),
}) as unknown as v.GenericSchema<Claim>;

const VersionSchema = fields({
  service: v.string(),
  version: v.string(),
  image: v.string(),
  digest: v.exactOptional(v.string()),
  status: v.string(),
  serves: v.exactOptional(v.boolean()),
  containers: v.number(),
}) as v.GenericSchema<ServiceVersion>;

/** A copy of a container's `outage`, which its machine publishes only for a while. */
const OutageSchema = fields({
  service: v.string(),
  /** `UNIT/MACHINE`. */
  container: v.string(),
  /** The `startedAt` of the run that was replaced. */
  run: v.number(),
  refusedMs: v.number(),
  refusingSince: v.exactOptional(v.number()),
  cause: openCode<RefusalCause>(),
  /** Another container of the service had the clients. */
  isCovered: v.exactOptional(v.boolean()),
  /** Present if `start-first` can work for the service: with its health check, or once it has one. */
  startFirst: v.exactOptional(openCode<"possible" | "needs-check">()),
});

const ImageVersionSchema = fields({
  label: v.exactOptional(v.string()),
  createdAt: v.exactOptional(v.number()),
});

const UpdatesSchema: v.GenericSchema<readonly ImageUpdate[]> = v.array(
  fields({
    reference: v.string(),
    services: v.array(v.string()),
    from: v.string(),
    to: v.string(),
    versions: v.exactOptional(fields({ from: ImageVersionSchema, to: ImageVersionSchema })),
  }),
);

const ConsequenceSchema = fields({
  name: v.string(),
  code: v.string(),
  class: openCode<Consequence["class"]>(),
  message: v.string(),
  hint: v.exactOptional(v.string()),
});

const ReachedSchema: v.GenericSchema<ReachedContainer> = fields({
  name: v.string(),
  containerName: v.exactOptional(v.string()),
  unit: v.string(),
  machines: v.array(v.string()),
  isReported: v.boolean(),
});

const UndoSchema: v.GenericSchema<DeploymentUndo> = fields({
  deployment: v.exactOptional(v.string()),
  revision: v.exactOptional(v.number()),
  kept: v.array(fields({ service: v.string(), reason: v.string() })),
  reason: v.exactOptional(v.string()),
});

const DeploymentSchema = fields({
  action: v.string() as v.GenericSchema<DeploymentInfo["action"]>,
  author: v.string(),
  at: v.number(),
  phase: v.picklist(["preparing", "running", "done", "failed", "cancelled"]),
  /** It is an automatic update, or the rollback of one. */
  isUnattended: v.exactOptional(v.boolean()),
  /** The images that it replaces, if it is an update. Its action is then `up`. */
  updates: v.exactOptional(UpdatesSchema),
  /** Where its undoing returns to, if a failed version is deployed. See `describeUpdate`. */
  lastWorked: v.exactOptional(
    fields({ revision: v.number(), checkpointAt: v.exactOptional(v.number()) }),
  ),
  /** It is an `up` with `--no-recreate`, whose success says nothing about the versions that it keeps. */
  keepsVersions: v.exactOptional(v.boolean()),
  /** It is an `up` for which no user has given files, such as a `scale`, or that only adds a dependency. */
  keepsFiles: v.exactOptional(v.boolean()),
  /** It is an `up --atomic`. `isLimited` says that its author is limited to the project. */
  atomic: v.exactOptional(fields({ isLimited: v.boolean() })),
  /** What follows from the failure of an `up --atomic`. */
  undo: v.exactOptional(UndoSchema),
  /** It is the rollback of an `up --atomic`, which the leader submits. See controller/atomic.ts. */
  undoes: v.exactOptional(
    fields({ revision: v.number(), keeps: v.array(v.string()), isLimited: v.boolean() }),
  ),
  /** The progress of each task of its program. Absent until it is submitted. */
  tasks: v.exactOptional(v.array(TaskSchema)),
  failure: v.exactOptional(FailureSchema),
  /** What the services had when it failed. */
  versions: v.exactOptional(v.array(VersionSchema)),
  warnings: v.array(WarningSchema),
  /** The requested work that it could not do, although it is done. */
  undone: v.exactOptional(v.array(ConsequenceSchema)),
  /** The containers that it has removed while their machines were down. */
  lost: v.exactOptional(v.array(ReachedSchema)),
  /** The replacements of its containers that have outlasted the wait of clients. */
  outages: v.exactOptional(v.array(OutageSchema)),
  /** Milliseconds since the epoch. Absent in the records of earlier releases. */
  endedAt: v.exactOptional(v.number()),
  restores: v.exactOptional(v.number()),
  /** The volumes and host paths that it leaves as they are, if it is a rollback with data. */
  notRestored: v.exactOptional(v.array(v.string())),
  /** The revision that was stored when it was accepted. */
  revision: v.exactOptional(v.number()),
  /** The revision whose checkpoint it takes. */
  checkpointOf: v.exactOptional(v.number()),
  /** Its default checkpoint has failed, and it has continued without one. */
  hasSkippedData: v.exactOptional(v.boolean()),
  /** Absent until it is submitted. */
  claims: v.exactOptional(ClaimsSchema),
  /** The routes that it adds or changes. See protection/reserve-routes.ts. */
  routes: v.exactOptional(v.array(RouteSchema)),
  /** The images that it has built or pulled and not yet used, by tag. See staged-images.ts. */
  staged: v.exactOptional(
    v.record(v.string(), fields({ digest: v.string(), revision: v.number() })),
  ),
});

/** The refusals that one replacement of a container has caused. */
export type OutageRecord = v.InferOutput<typeof OutageSchema>;
/** The progress of one task. */
export type TaskRecord = v.InferOutput<typeof TaskSchema>;
/** The progress of one deployment. Its program is under the private prefix. */
export type DeploymentRecord = v.InferOutput<typeof DeploymentSchema>;

/** Record kinds for deployments. */
export const DEPLOYMENT_KINDS = {
  /** By `PROJECT/ID`. */
  deployment: {
    folder: "deployments",
    schema: DeploymentSchema,
    writer: "manager",
    followers: "managers",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof DEPLOYMENT_KINDS> {}
}
