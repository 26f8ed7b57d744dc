import type { ClusterInfo, Health, ServiceInfo } from "./cluster.js";
import type { Diagnosis } from "./doctor.js";
import type { ClusterEvent, EventsQuery } from "./events.js";
import type { ExecInput, ExecOutput, PostExec } from "./exec.js";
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
import type { Reports } from "./reports.js";
import type { PutRollout, RolloutInfo, RolloutRevision } from "./rollouts.js";
import type { SecretRoutes } from "./secrets.js";
import type { NewToken, PostToken, TokenInfo } from "./tokens.js";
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
import type { VolumeRoutes } from "./volumes.js";

/** Which lines of a journal. */
export interface JournalQuery {
  /** The last so many; all when absent. */
  readonly lines?: number;
  /** Go on with new lines, until the unit gets another file or machine. */
  readonly follow?: boolean;
  /** Not before this time, milliseconds since the epoch. */
  readonly since?: number;
  /** Behind the line with this cursor. */
  readonly after?: number;
}

/** Whether a restart is waited for. */
export interface RestartQuery {
  /** `false`: the answer comes as soon as it has begun. */
  readonly wait?: boolean;
}

/**
 * The HTTP API of a node, version 1: method and path, and what the call takes and gives. Nodes serve
 * these routes and no others, the client asks them, and `openapi.json` is made of this interface.
 *
 * `role` is the least that a caller needs where a node asks for authentication: `read` looks,
 * `deploy` changes units, `admin` changes machines and who may do what. Bodies are JSON, unless
 * `stream` says otherwise. Every error has the body {@link ErrorBody} and a fitting status: 400 bad
 * input, 401 who are you, 403 you may not, 404 not there, 409 in conflict with what is there, 503 when
 * the store cannot be reached.
 */
export interface Routes
  extends ImageRoutes,
    IngressRoutes,
    MembershipRoutes,
    NetworkRoutes,
    SecretRoutes,
    VolumeRoutes {
  /** Whether the node is well: 200, or 503 with the same body. Needs no authentication. */
  "GET /health": { role: "none"; gives: Health };
  /** Prometheus' text format. */
  "GET /metrics": { role: "read"; gives: string; stream: "text/plain" };
  /** This API as an OpenAPI 3.1 document. */
  "GET /flotilla/v1/openapi.json": { role: "read"; gives: unknown };
  /** Who answers, and who leads. */
  "GET /flotilla/v1/cluster": { role: "read"; gives: ClusterInfo };
  /** The machines that are alive, by ID. */
  "GET /flotilla/v1/machines": { role: "read"; gives: MachineInfo[] };
  /** Lists the machines that are down and have not been removed, by name. */
  "GET /flotilla/v1/machines/down": { role: "read"; gives: DownMachine[] };
  /** Stops listing a machine that is down. For one that ran `flotillad join`, delete its member instead. */
  "DELETE /flotilla/v1/machines/down/:id": { role: "admin"; gives: null };
  /** Cordons or drains a machine, or lets it take units again. */
  "PUT /flotilla/v1/machines/:id/availability": {
    role: "admin";
    takes: PutAvailability;
    gives: null;
  };
  /** Moves units that run well, to even the machines out (or to pack them, as the cluster does). */
  "POST /flotilla/v1/rebalance": { role: "admin"; takes: PostRebalance; gives: Rebalancing };
  /** The newest rolling update of a template or unit. */
  "GET /flotilla/v1/rollouts/:name": { role: "read"; gives: RolloutInfo };
  /** The latest version of a template or unit and up to ten earlier ones, oldest first. */
  "GET /flotilla/v1/rollouts/:name/history": { role: "read"; gives: RolloutRevision[] };
  /** Begins a rolling update; 409 while one goes on. */
  "PUT /flotilla/v1/rollouts/:name": { role: "deploy"; takes: PutRollout; gives: RolloutInfo };
  /** Lets a rolling update go on after its canaries. */
  "POST /flotilla/v1/rollouts/:name/promote": { role: "deploy"; gives: RolloutInfo };
  /** Restores the previous different version on all instances; 409 if there is none. */
  "POST /flotilla/v1/rollouts/:name/revert": { role: "deploy"; gives: RolloutInfo };
  /** What changes would lead to; makes none. */
  "POST /flotilla/v1/plan": { role: "read"; takes: PlanRequest; gives: PlanResult };
  /** All units, by name. */
  "GET /flotilla/v1/units": { role: "read"; gives: UnitInfo[] };
  /** One unit, with its file and states. */
  "GET /flotilla/v1/units/:name": { role: "read"; gives: UnitDetail };
  /** Creates a unit (201), replaces it, or changes what is wanted of it. */
  "PUT /flotilla/v1/units/:name": { role: "deploy"; takes: PutUnit; gives: PutUnitResult };
  /** Removes a unit from the cluster; its machine stops it. */
  "DELETE /flotilla/v1/units/:name": { role: "deploy"; gives: null };
  /** Stops and starts a unit where it is; a global one on one machine after the other. */
  "POST /flotilla/v1/units/:name/restart": {
    role: "deploy";
    query: RestartQuery;
    gives: RestartResult;
  };
  /**
   * Runs a command beside an active service: as its user, in its environment, limits and container. A body of lines
   * (`application/x-ndjson`) begins with the command and goes on with its input while the answer comes; its end is
   * that of the input. Every 5 s there is an empty line in the answer then, as a sign of life. The command is killed
   * when the connection ends.
   */
  "POST /flotilla/v1/units/:name/exec": {
    role: "deploy";
    takes: PostExec;
    following: ExecInput;
    gives: ExecOutput;
    stream: "application/x-ndjson";
  };
  /** What each machine that has the unit knows of it. */
  "GET /flotilla/v1/units/:name/status": { role: "read"; gives: UnitStatusReport[] };
  /** Streams a unit's journal from its current and earlier machines. An empty line every 15 s is a keepalive. */
  "GET /flotilla/v1/units/:name/journal": {
    role: "read";
    query: JournalQuery;
    gives: JournalLine;
    stream: "application/x-ndjson";
  };
  /** Why a unit is where it is, or nowhere. */
  "GET /flotilla/v1/units/:name/explain": { role: "read"; gives: Explanation };
  /** What units do on machines, by name, then machine. */
  "GET /flotilla/v1/states": { role: "read"; gives: UnitStateInfo[] };
  /**
   * What changes in the cluster, as server-sent events. The ID of an event is a revision of the store,
   * which any node resumes behind (`Last-Event-ID`); every 15 s there is a sign of life.
   */
  "GET /flotilla/v1/events": {
    role: "read";
    query: EventsQuery;
    gives: ClusterEvent;
    stream: "text/event-stream";
  };
  /** How each machine is, and what its units take of it. */
  "GET /flotilla/v1/reports": { role: "read"; gives: Reports };
  /** Checks every machine and the cluster as a whole, and returns the problems found. */
  "GET /flotilla/v1/doctor": { role: "read"; gives: Diagnosis };
  /** The tokens that hold, oldest first. */
  "GET /flotilla/v1/tokens": { role: "admin"; gives: TokenInfo[] };
  /** Makes a token; its secret is told this once. */
  "POST /flotilla/v1/tokens": { role: "admin"; takes: PostToken; gives: NewToken };
  /** Revokes a token, at once on every node that hears from the store. */
  "DELETE /flotilla/v1/tokens/:id": { role: "admin"; gives: null };
  /** The services that units declare, by name. */
  "GET /flotilla/v1/services": { role: "read"; gives: ServiceInfo[] };
  /** One service. */
  "GET /flotilla/v1/services/:name": { role: "read"; gives: ServiceInfo };
}

/** Method and path of a call, like `GET /flotilla/v1/units/:name`. */
export type Route = keyof Routes;

/** Where the API's own paths begin. */
export const API_PREFIX = "/flotilla/v1";
