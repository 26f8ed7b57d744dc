import type { AlertRoutes } from "./alerts.js";
import type { AuditRoutes } from "./audit.js";
import type { AutoUpdateRoutes } from "./auto-update.js";
import type { BackupRoutes } from "./backups.js";
import type { CaRotationRoutes } from "./ca-rotation.js";
import type { ClusterInfo, Health, ServiceInfo } from "./cluster.js";
import type { Acceptance } from "./consequences.js";
import type { ContainerRoutes } from "./containers.js";
import type { DashboardRoutes } from "./dashboard.js";
import type { DeploymentRoutes } from "./deployments/routes.js";
import type { DockerSocketRoutes } from "./docker-socket.js";
import type { AcceptedFinding, Diagnosis, PostFinding } from "./doctor.js";
import type { ClusterEvent, EventsQuery } from "./events.js";
import type { ExecInput, ExecOutput, PostExec } from "./exec.js";
import type { GitRoutes } from "./git.js";
import type { HistoryRoutes } from "./history.js";
import type { ImageRoutes } from "./images.js";
import type { IngressRoutes } from "./ingress.js";
import type {
  DownMachine,
  MachineInfo,
  PostRebalance,
  PutAvailability,
  Rebalancing,
} from "./machines.js";
import type { MembershipRoutes } from "./membership.js";
import type { NetworkRoutes } from "./network.js";
import type { PlanRequest, PlanResult } from "./plan.js";
import type { PoolRoutes } from "./pools.js";
import type { ProjectRoutes } from "./projects.js";
import type { Reports } from "./reports.js";
import type { PutRollingRestart, RollingRestartInfo } from "./restarts.js";
import type { PutRollout, RolloutInfo, RolloutRevision } from "./rollouts.js";
import type { JobRuns, RunsQuery } from "./runs.js";
import type { ScalingRoutes } from "./scaling.js";
import type { SecretRoutes } from "./secrets.js";
import type { StoreRoutes } from "./stores.js";
import type { NewToken, PostToken, TokenInfo } from "./tokens.js";
import type { TrustRoutes } from "./trust.js";
import type { UnderlayRoutes } from "./underlay.js";
import type {
  Explanation,
  JournalLine,
  PutUnit,
  PutUnitResult,
  RestartResult,
  UnitDetail,
  UnitInfo,
  UnitStateInfo,
  UnitStatusReport,
} from "./units.js";
import type { UpdateRoutes } from "./updates.js";
import type { VolumeRoutes } from "./volumes.js";

/** Selects journal lines. */
export interface JournalQuery {
  /** The number of most recent lines. Default: all. */
  readonly lines?: number;
  /** Keep streaming new lines until the unit's file or machine changes. */
  readonly follow?: boolean;
  /** Skip lines before this time, in milliseconds since the epoch. */
  readonly since?: number;
  /** Only the lines of the container whose unit file has this hash. */
  readonly hash?: string;
  /** Resume after the line with this cursor. */
  readonly after?: number;
  /** Read only the journal on the machine with this ID, even if the unit has left or is destroyed. */
  readonly machine?: string;
  /** Read the journals that a template's instances have left on machines. It needs a template's name. */
  readonly removed?: boolean;
}

/** A search of a unit's journal. */
export interface JournalSearchQuery {
  /** The text that a line must contain, of at most 1,000 characters. Case and colour codes are ignored. */
  readonly text: string;
  /** The number of matching lines, counted from the newest. Default: 500. At most 1,000. */
  readonly matches?: number;
  /** Search the journals that a template's instances have left on machines. It needs a template's name. */
  readonly removed?: boolean;
  /** Skip lines before this time, in milliseconds since the epoch. */
  readonly since?: number;
}

/** Options for a rolling update or its rollback. */
export interface RolloutQuery {
  /**
   * Refuse a file that changes a route's protection, or with `false` allow it. The default is `true` for
   * a rollback. Without it, an update must accept each protection that it ends.
   */
  readonly keepProtection?: boolean;
}

/** Options for a restart. */
export interface RestartQuery {
  /** If `false`, respond as soon as the restart has begun. */
  readonly wait?: boolean;
}

/**
 * Version 1 of a node's HTTP API: each route's method and path, with its request and response
 * types. Nodes serve exactly these routes, the client calls them, and `openapi.json` is generated
 * from them.
 *
 * `role` is the minimum role that the caller needs: `read` views the cluster, `deploy` also changes
 * units, and `admin` also manages machines and access. Bodies are JSON unless `stream` names
 * another type.
 *
 * Errors have the body {@link ErrorBody} and a status such as 400 (invalid input), 401 (not
 * authenticated), 403 (not permitted), 404 (not found), 409 (conflict) or 503 (store unreachable).
 */
export interface Routes
  extends ImageRoutes,
    ContainerRoutes,
    BackupRoutes,
    DashboardRoutes,
    AutoUpdateRoutes,
    DeploymentRoutes,
    DockerSocketRoutes,
    GitRoutes,
    HistoryRoutes,
    IngressRoutes,
    TrustRoutes,
    AlertRoutes,
    AuditRoutes,
    MembershipRoutes,
    CaRotationRoutes,
    NetworkRoutes,
    ScalingRoutes,
    PoolRoutes,
    ProjectRoutes,
    SecretRoutes,
    StoreRoutes,
    UnderlayRoutes,
    UpdateRoutes,
    VolumeRoutes {
  /**
   * Returns the node's health: 200 if it is healthy, or 503 with the same body. Needs no
   * authentication.
   */
  "GET /health": { role: "none"; gives: Health };
  /** Returns metrics in the Prometheus text format. */
  "GET /metrics": { role: "read"; gives: string; stream: "text/plain" };
  /** Returns this API's OpenAPI 3.1 document. */
  "GET /flotilla/v1/openapi.json": { role: "read"; gives: unknown };
  /** Returns the cluster's identity, the responding machine and the current leaders. */
  "GET /flotilla/v1/cluster": { role: "read"; gives: ClusterInfo };
  /** Lists the live machines, sorted by ID. */
  "GET /flotilla/v1/machines": { role: "read"; gives: MachineInfo[] };
  /** Lists the machines that are down and have not been removed, by name. */
  "GET /flotilla/v1/machines/down": { role: "read"; gives: DownMachine[] };
  /** Stops listing a machine that is down. For one that ran `flotillad join`, delete its member instead. */
  "DELETE /flotilla/v1/machines/down/:id": { role: "admin"; gives: null };
  /** Cordons, drains or uncordons a machine. */
  "PUT /flotilla/v1/machines/:id/availability": {
    role: "admin";
    takes: PutAvailability;
    gives: null;
  };
  /**
   * Moves healthy units to even out the machines, or to pack them if that is the cluster's
   * strategy.
   */
  "POST /flotilla/v1/rebalance": { role: "admin"; takes: PostRebalance; gives: Rebalancing };
  /** Returns the latest rolling update of a template or unit. */
  "GET /flotilla/v1/rollouts/:name": { role: "read"; gives: RolloutInfo };
  /** Lists the latest version of a template or unit and up to ten earlier ones, oldest first. */
  "GET /flotilla/v1/rollouts/:name/history": { role: "read"; gives: RolloutRevision[] };
  /** Starts a rolling update; 409 if one is in progress. */
  "PUT /flotilla/v1/rollouts/:name": {
    role: "deploy";
    query: RolloutQuery;
    takes: PutRollout;
    gives: RolloutInfo;
  };
  /** Resumes a rolling update that is paused after its canaries. */
  "POST /flotilla/v1/rollouts/:name/promote": { role: "deploy"; gives: RolloutInfo };
  /** Restores the previous different version on all instances; 409 if there is none. */
  "POST /flotilla/v1/rollouts/:name/revert": {
    role: "deploy";
    query: RolloutQuery;
    gives: RolloutInfo;
  };
  /** Returns the latest rolling restart of a template or unit. */
  "GET /flotilla/v1/restarts/:name": { role: "read"; gives: RollingRestartInfo };
  /** Starts a rolling restart. The cluster carries it out, whether or not the caller waits. */
  "PUT /flotilla/v1/restarts/:name": {
    role: "deploy";
    takes: PutRollingRestart;
    gives: RollingRestartInfo;
  };
  /** Computes the effects of changes without applying them. */
  "POST /flotilla/v1/plan": { role: "read"; takes: PlanRequest; gives: PlanResult };
  /** Lists all units, sorted by name. */
  "GET /flotilla/v1/units": { role: "read"; gives: UnitInfo[] };
  /** Returns a unit with its file and states. */
  "GET /flotilla/v1/units/:name": { role: "read"; gives: UnitDetail };
  /**
   * Creates a unit (201), replaces its file, or changes its desired state. Without `content`, `loaded`
   * also stops a unit that a socket or another unit has started.
   */
  "PUT /flotilla/v1/units/:name": { role: "deploy"; takes: PutUnit; gives: PutUnitResult };
  /** Removes a unit from the cluster; its machine stops it. */
  "DELETE /flotilla/v1/units/:name": { role: "deploy"; query: Acceptance; gives: null };
  /**
   * Runs an active unit's `ExecReload=`, and returns each machine's result. A global unit reloads on
   * one machine at a time, up to the first result other than `done`.
   */
  "POST /flotilla/v1/units/:name/reload": { role: "deploy"; gives: RestartResult[] };
  /** Restarts a unit in place. A global unit restarts on one machine at a time. */
  "POST /flotilla/v1/units/:name/restart": {
    role: "deploy";
    query: RestartQuery;
    gives: RestartResult;
  };
  /**
   * Runs a command in an active service's environment: its user, variables, limits and container.
   * With an `application/x-ndjson` body, the first line is the command and later lines are its
   * input, sent while the response streams; the end of the body closes standard input. The response
   * then has an empty keepalive line every 5 s. The command is killed if the connection closes.
   * With `Accept: application/vnd.flotilla.exec-frames`, the response may have that type. It and the
   * input after the first line are then binary frames, which the API reference describes.
   */
  "POST /flotilla/v1/units/:name/exec": {
    role: "deploy";
    takes: PostExec;
    following: ExecInput;
    gives: ExecOutput;
    stream: "application/x-ndjson";
  };
  /** Returns the unit's status from each machine that has it. */
  "GET /flotilla/v1/units/:name/status": { role: "read"; gives: UnitStatusReport[] };
  /** Streams a unit's journal from its current and earlier machines. An empty line every 5 s is a keepalive. */
  "GET /flotilla/v1/units/:name/journal": {
    role: "read";
    query: JournalQuery;
    gives: JournalLine;
    stream: "application/x-ndjson";
  };
  /**
   * Searches all of a unit's journal on its current and earlier machines, and streams the newest matches,
   * oldest first. A `gap` with the cursor 0 follows for each machine that could not be searched.
   */
  "GET /flotilla/v1/units/:name/journal/search": {
    role: "read";
    query: JournalSearchQuery;
    gives: JournalLine;
    stream: "application/x-ndjson";
  };
  /** Explains a unit's placement, or why it has no machine. */
  "GET /flotilla/v1/units/:name/explain": { role: "read"; gives: Explanation };
  /** Lists the jobs with their recent runs and their next times, sorted by name. */
  "GET /flotilla/v1/runs": { role: "read"; query: RunsQuery; gives: JobRuns[] };
  /** Lists the states of units on machines, sorted by name and then machine. */
  "GET /flotilla/v1/states": { role: "read"; gives: UnitStateInfo[] };
  /**
   * Streams cluster changes as server-sent events. An event's ID is a store revision, after which
   * any node can resume (`Last-Event-ID`). A keepalive is sent every 5 s.
   */
  "GET /flotilla/v1/events": {
    role: "read";
    query: EventsQuery;
    gives: ClusterEvent;
    stream: "text/event-stream";
  };
  /** Returns each machine's status and the resource usage of its units. */
  "GET /flotilla/v1/reports": { role: "read"; gives: Reports };
  /** Checks every machine and the cluster as a whole, and returns the problems found. */
  "GET /flotilla/v1/doctor": { role: "read"; gives: Diagnosis };
  /** Accepts a warning until it changes, or acknowledges lost writes. It holds for the whole cluster. */
  "POST /flotilla/v1/doctor/accept": { role: "admin"; takes: PostFinding; gives: AcceptedFinding };
  /** Makes an accepted finding count again. */
  "POST /flotilla/v1/doctor/reopen": { role: "admin"; takes: PostFinding; gives: null };
  /** Lists the valid API tokens, oldest first. */
  "GET /flotilla/v1/tokens": { role: "admin"; gives: TokenInfo[] };
  /** Creates an API token. Its secret appears only in this response. */
  "POST /flotilla/v1/tokens": { role: "admin"; takes: PostToken; gives: NewToken };
  /** Revokes a token, immediately on every node that is connected to the store. */
  "DELETE /flotilla/v1/tokens/:id": { role: "admin"; gives: null };
  /** Lists the services that units declare, sorted by name. */
  "GET /flotilla/v1/services": { role: "read"; gives: ServiceInfo[] };
  /** Returns a service and its endpoints. */
  "GET /flotilla/v1/services/:name": { role: "read"; gives: ServiceInfo };
}

/** The method and path of a route, such as `GET /flotilla/v1/units/:name`. */
export type Route = keyof Routes;

/** The path prefix of the API. */
export const API_PREFIX = "/flotilla/v1";
