import { AlertClient } from "./alerts.js";
import type { AuditEntry, AuditQuery } from "./api/audit.js";
import type { ClusterInfo, Health, ServiceInfo } from "./api/cluster.js";
import type { Acceptance } from "./api/consequences.js";
import type { AcceptedFinding, Diagnosis } from "./api/doctor.js";
import type { ClusterEvent, EventsQuery } from "./api/events.js";
import type { ExecInput, ExecOutput, PostExec } from "./api/exec.js";
import { SILENCE_MS } from "./api/heartbeat.js";
import type { History, HistoryQuery } from "./api/history.js";
import type {
  DownMachine,
  MachineInfo,
  PostRebalance,
  PutAvailability,
  Rebalancing,
} from "./api/machines.js";
import type { KeptIdentity, NetworkInfo, NetworkSubnet } from "./api/network.js";
import type { PlanRequest, PlanResult } from "./api/plan.js";
import type { Reports } from "./api/reports.js";
import type { PutRollingRestart, RollingRestartInfo } from "./api/restarts.js";
import type { PutRollout, RolloutInfo, RolloutRevision } from "./api/rollouts.js";
import type {
  JournalQuery,
  JournalSearchQuery,
  RestartQuery,
  RolloutQuery,
  Route,
  Routes,
} from "./api/routes.js";
import type { JobRuns, RunsQuery } from "./api/runs.js";
import type { NewToken, PostToken, TokenInfo } from "./api/tokens.js";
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
} from "./api/units.js";
import { BackupClient } from "./backups.js";
import { type CallOptions, call, type Input } from "./call.js";
import { Connection, type ConnectionOptions } from "./connection.js";
import { ContainerClient } from "./containers.js";
import { DashboardClient } from "./dashboard.js";
import { DeploymentClient } from "./deployments.js";
import { DockerSocketClient } from "./docker-socket.js";
import { ClientError } from "./errors.js";
import { readEvents } from "./event-stream.js";
import type { RawExecInput, RawExecOutput } from "./exec-frames.js";
import { openExec } from "./exec-stream.js";
import { GitClient } from "./git.js";
import { ImageClient } from "./images.js";
import { IngressClient } from "./ingress.js";
import { readJournal, searchJournal } from "./journal-stream.js";
import { readLines } from "./lines.js";
import { MembershipClient } from "./membership.js";
import { pathOf } from "./path.js";
import { PoolClient } from "./pools.js";
import { ProjectClient } from "./projects.js";
import { followRollout, outcomeOf } from "./rollouts.js";
import { ScalingClient } from "./scaling.js";
import { SecretClient } from "./secrets.js";
import { StoreClient } from "./stores.js";
import { TrustClient } from "./trust.js";
import { UpdateClient } from "./updates.js";
import { VolumeClient } from "./volumes.js";

export type { CallOptions };

/** A restart waits until the unit has stopped and started: as long as its own time-outs allow. */
const RESTART_MS = 200_000;
/** The node has the next machines fetch their images, and may try others. */
const REBALANCE_MS = 1_800_000;
/** A running unit's machine first prepares its new file, and a project's unit waits for a deployment. */
const CHANGE_MS = 300_000;
/** The node waits for machines that do not answer. */
const DOCTOR_MS = 20_000;
/** The node waits up to 10 s for the history of each machine. */
const HISTORY_MS = 20_000;

/**
 * A client for a cluster's API. Every method rejects with {@link ClientError}. If the response to a
 * change is lost, the call rejects with `uncertain` and is not retried.
 *
 * @example
 * ```ts
 * const cluster = createClient({ endpoints: ["unix:///var/lib/flotilla/api.sock"] });
 * const content = "[Service]\nExecStart=/usr/bin/web";
 * await cluster.put("web.service", { content, desired: "launched" });
 * for (const { name, active } of await cluster.states()) console.log(name, active);
 * ```
 */
export class Client {
  /** The cluster's container images. */
  readonly images: ImageClient;
  /** The processes and files of units' containers. */
  readonly containers: ContainerClient;
  /** Join tokens, certificates and machine roles. */
  readonly membership: MembershipClient;
  /** Host names, certificates and ACME settings. */
  readonly ingress: IngressClient;
  /** The dashboard's host name and login links. */
  readonly dashboard: DashboardClient;
  /** Trusted keys and image signatures. */
  readonly trust: TrustClient;
  /** The number of instances, and autoscaling. */
  readonly scaling: ScalingClient;
  /** Secrets and config files. */
  readonly secrets: SecretClient;
  /** Volumes, and moves of units that stay with their data. */
  readonly volumes: VolumeClient;
  /** Backups of the whole cluster in a restic repository. */
  readonly backups: BackupClient;
  /** The receivers of alerts. */
  readonly alerts: AlertClient;
  /** Machine pools. */
  readonly pools: PoolClient;
  /** Compose projects, their grants and their revisions. */
  readonly projects: ProjectClient;
  /** The deployments that change projects. */
  readonly deployments: DeploymentClient;
  /** Projects that follow a Git repository. */
  readonly git: GitClient;
  /** The keys of containers with `Store=`. */
  readonly stores: StoreClient;
  /** The Docker socket that containers mount. */
  readonly dockerSocket: DockerSocketClient;
  /** Updates of Flotilla itself. */
  readonly updates: UpdateClient;
  /** One of the endpoints is a unix socket of this computer, and not one behind a tunnel. */
  readonly hasLocalSocket: boolean;
  readonly #connection: Connection;

  constructor(options: ConnectionOptions) {
    this.#connection = new Connection(options);
    this.hasLocalSocket =
      options.reach === undefined && options.endpoints.some((one) => one.startsWith("unix:"));
    this.images = new ImageClient(this.#connection);
    this.containers = new ContainerClient(this.#connection);
    this.membership = new MembershipClient(this.#connection);
    this.trust = new TrustClient(this.#connection);
    this.ingress = new IngressClient(this.#connection);
    this.dashboard = new DashboardClient(this.#connection);
    this.scaling = new ScalingClient(this.#connection);
    this.backups = new BackupClient(this.#connection);
    this.volumes = new VolumeClient(this.#connection);
    this.alerts = new AlertClient(this.#connection);
    this.pools = new PoolClient(this.#connection);
    this.projects = new ProjectClient(this.#connection);
    this.deployments = new DeploymentClient(this.#connection);
    this.git = new GitClient(this.#connection);
    this.stores = new StoreClient(this.#connection);
    this.dockerSocket = new DockerSocketClient(this.#connection);
    this.updates = new UpdateClient(this.#connection);
    this.secrets = new SecretClient(this.#connection);
  }

  /** Returns the health of the first node that responds. */
  health(options?: CallOptions): Promise<Health> {
    return this.#call("GET /health", { ...options, accept: 503 });
  }

  /** Returns the cluster's identity, the responding machine and the current leaders. */
  cluster(options?: CallOptions): Promise<ClusterInfo> {
    return this.#call("GET /flotilla/v1/cluster", options);
  }

  /** Lists the live machines, sorted by ID. */
  machines(options?: CallOptions): Promise<MachineInfo[]> {
    return this.#call("GET /flotilla/v1/machines", options);
  }

  /** Lists the machines that are down and have not been removed, by name. */
  downMachines(options?: CallOptions): Promise<DownMachine[]> {
    return this.#call("GET /flotilla/v1/machines/down", options);
  }

  /** Stops listing a machine that is down. For one that ran `flotillad join`, use `membership.remove`. */
  async forgetMachine(id: string, options?: CallOptions): Promise<void> {
    await this.#call("DELETE /flotilla/v1/machines/down/:id", { ...options, parameters: { id } });
  }

  /** Cordons, drains or uncordons a machine. */
  async setAvailability(id: string, body: PutAvailability, options?: CallOptions): Promise<void> {
    await this.#call("PUT /flotilla/v1/machines/:id/availability", {
      ...options,
      parameters: { id },
      body,
    });
  }

  /** Moves up to `atMost` healthy units to even out the machines, once their next machines have the images. */
  rebalance(body: PostRebalance, options?: CallOptions): Promise<Rebalancing> {
    return this.#call("POST /flotilla/v1/rebalance", { timeoutMs: REBALANCE_MS, ...options, body });
  }

  /** Lists all units, sorted by name. */
  units(options?: CallOptions): Promise<UnitInfo[]> {
    return this.#call("GET /flotilla/v1/units", options);
  }

  /** Lists jobs with their recent runs and their next times. */
  runs(query: RunsQuery = {}, options?: CallOptions): Promise<JobRuns[]> {
    return this.#call("GET /flotilla/v1/runs", { ...options, query: { ...query } });
  }

  /** Lists the states of units on machines. */
  states(options?: CallOptions): Promise<UnitStateInfo[]> {
    return this.#call("GET /flotilla/v1/states", options);
  }

  /** Returns a unit with its file. Rejects with `unknown-unit` if it does not exist. */
  unit(name: string, options?: CallOptions): Promise<UnitDetail> {
    return this.#call("GET /flotilla/v1/units/:name", { ...options, parameters: { name } });
  }

  /** Returns a unit, or undefined if it does not exist. */
  async findUnit(name: string, options?: CallOptions): Promise<UnitDetail | undefined> {
    try {
      return await this.unit(name, options);
    } catch (error) {
      if (ClientError.is(error) && error.code === "unknown-unit") return undefined;
      throw error;
    }
  }

  /** Creates a unit, replaces its file, or changes its desired state. */
  put(name: string, body: PutUnit, options?: CallOptions): Promise<PutUnitResult> {
    const limited = body.content === undefined ? options : { timeoutMs: CHANGE_MS, ...options };
    return this.#call("PUT /flotilla/v1/units/:name", { ...limited, parameters: { name }, body });
  }

  /** Computes the effects of changes without applying them. */
  plan(body: PlanRequest, options?: CallOptions): Promise<PlanResult> {
    return this.#call("POST /flotilla/v1/plan", { ...options, body });
  }

  /** Removes a unit from the cluster. */
  async destroy(
    name: string,
    { accept, ...options }: CallOptions & Acceptance = {},
  ): Promise<void> {
    const input = { timeoutMs: CHANGE_MS, ...options, parameters: { name }, query: { accept } };
    await this.#call("DELETE /flotilla/v1/units/:name", input);
  }

  /** Runs a unit's `ExecReload=`. Each machine's result is `done` if it has succeeded. */
  reload(name: string, options?: CallOptions): Promise<RestartResult[]> {
    return this.#call("POST /flotilla/v1/units/:name/reload", {
      timeoutMs: RESTART_MS,
      ...options,
      parameters: { name },
    });
  }

  /** Restarts a unit in place. */
  restart(
    name: string,
    { wait, ...options }: CallOptions & RestartQuery = {},
  ): Promise<RestartResult> {
    return this.#call("POST /flotilla/v1/units/:name/restart", {
      timeoutMs: RESTART_MS,
      ...options,
      parameters: { name },
      query: { wait },
    });
  }

  /**
   * Runs a command in an active service's environment and yields its output. The command is killed
   * if the caller stops iterating. `input` is forwarded to the command; its end closes standard
   * input.
   */
  async *exec(
    name: string,
    body: PostExec,
    { signal, input }: CallOptions & { readonly input?: AsyncIterable<ExecInput> } = {},
  ): AsyncGenerator<ExecOutput> {
    const path = pathOf("POST /flotilla/v1/units/:name/exec", { name });
    const request = { method: "POST", path, body, following: input, signal };
    const response = await this.#connection.open(request);
    for await (const line of readLines(response, input && { silenceMs: SILENCE_MS })) {
      if (line === "") continue;
      const output = JSON.parse(line) as ExecOutput;
      yield output;
      // The node waits for the end of the input, which may never come.
      if (output.type === "end") return;
    }
  }

  /** Like {@link exec}, with bytes in place of base64. It is several times faster for bulk data. */
  async *execRaw(
    name: string,
    body: PostExec,
    { signal, input }: CallOptions & { readonly input?: AsyncIterable<RawExecInput> } = {},
  ): AsyncGenerator<RawExecOutput> {
    const path = pathOf("POST /flotilla/v1/units/:name/exec", { name });
    const request = { method: "POST", path, body, signal };
    yield* await openExec((fields) => this.#connection.open({ ...request, ...fields }), input);
  }

  /** Returns the unit's status from each machine that has it. */
  status(name: string, options?: CallOptions): Promise<UnitStatusReport[]> {
    return this.#call("GET /flotilla/v1/units/:name/status", { ...options, parameters: { name } });
  }

  /** Explains a unit's placement, or why it has no machine. */
  explain(name: string, options?: CallOptions): Promise<Explanation> {
    return this.#call("GET /flotilla/v1/units/:name/explain", { ...options, parameters: { name } });
  }

  /**
   * Streams a unit's journal. With `follow`, it continues across machines until the caller stops
   * iterating or the unit is destroyed.
   */
  async *journal(
    name: string,
    query: JournalQuery = {},
    { signal }: CallOptions = {},
  ): AsyncGenerator<JournalLine> {
    for await (const batch of readJournal(this.#connection, name, query, signal)) yield* batch;
  }

  /** Like {@link Client.journal}, in batches that are never empty. It is cheaper for long journals. */
  journalBatches(
    name: string,
    query: JournalQuery = {},
    { signal }: CallOptions = {},
  ): AsyncGenerator<JournalLine[]> {
    return readJournal(this.#connection, name, query, signal);
  }

  /**
   * Returns the newest lines of a unit's whole journal that contain a text, oldest first. A `gap` with the
   * cursor 0 follows for each machine that could not be searched.
   */
  searchJournal(
    name: string,
    query: JournalSearchQuery,
    { signal }: CallOptions = {},
  ): Promise<JournalLine[]> {
    return searchJournal(this.#connection, name, query, signal);
  }

  /**
   * Streams cluster changes until the caller stops iterating. After a lost connection, it resumes
   * on another node without gaps or duplicates.
   */
  events(query: EventsQuery = {}, { signal }: CallOptions = {}): AsyncGenerator<ClusterEvent> {
    return readEvents(this.#connection, query, signal);
  }

  /** Returns the latest rolling update of a template or unit. */
  rollout(name: string, options?: CallOptions): Promise<RolloutInfo> {
    return this.#call("GET /flotilla/v1/rollouts/:name", { ...options, parameters: { name } });
  }

  /**
   * Yields a rolling update's state about twice a second, until it has ended or paused. Give the result
   * of `putRollout`, or a name for the latest rollout. It stays with that revision if another rollout
   * follows. After the first response, it tolerates half a minute without a node or the store.
   */
  followRollout(
    rollout: string | RolloutInfo,
    options: CallOptions = {},
  ): AsyncGenerator<RolloutInfo> {
    return followRollout(this, rollout, options);
  }

  /**
   * Follows a rolling update until it is done, or paused after its canaries. Rejects with
   * `rollout-failed` if it failed or was rolled back. Aborting the wait does not stop the rollout.
   */
  waitForRollout(rollout: string | RolloutInfo, options?: CallOptions): Promise<RolloutInfo> {
    return outcomeOf(this.followRollout(rollout, options));
  }

  /** Lists the latest version of a template or unit and up to ten earlier ones, oldest first. */
  rolloutHistory(name: string, options?: CallOptions): Promise<RolloutRevision[]> {
    const route = "GET /flotilla/v1/rollouts/:name/history";
    return this.#call(route, { ...options, parameters: { name } });
  }

  /** Starts a rolling update. */
  putRollout(
    name: string,
    body: PutRollout,
    { keepProtection, ...options }: CallOptions & RolloutQuery = {},
  ): Promise<RolloutInfo> {
    const route = "PUT /flotilla/v1/rollouts/:name";
    return this.#call(route, {
      timeoutMs: CHANGE_MS,
      ...options,
      parameters: { name },
      query: { keepProtection },
      body,
    });
  }

  /** Promotes a rolling update that is paused after its canaries, or rolls it back. */
  turnRollout(
    name: string,
    how: "promote" | "revert",
    { keepProtection, ...options }: CallOptions & RolloutQuery = {},
  ): Promise<RolloutInfo> {
    const route = `POST /flotilla/v1/rollouts/:name/${how}` as const;
    return this.#call(route, {
      timeoutMs: CHANGE_MS,
      ...options,
      parameters: { name },
      query: { keepProtection },
    });
  }

  /** Returns the latest rolling restart of a template or unit. */
  rollingRestart(name: string, options?: CallOptions): Promise<RollingRestartInfo> {
    return this.#call("GET /flotilla/v1/restarts/:name", { ...options, parameters: { name } });
  }

  /** Starts a rolling restart. Rejects with `unit-differs` while another is in progress. */
  putRollingRestart(
    name: string,
    body: PutRollingRestart = {},
    options?: CallOptions,
  ): Promise<RollingRestartInfo> {
    const route = "PUT /flotilla/v1/restarts/:name";
    return this.#call(route, { ...options, parameters: { name }, body });
  }

  /** Lists the services that units declare. */
  services(options?: CallOptions): Promise<ServiceInfo[]> {
    return this.#call("GET /flotilla/v1/services", options);
  }

  /** Returns a service. Rejects with `not-found` if it has no endpoint. */
  service(name: string, options?: CallOptions): Promise<ServiceInfo> {
    return this.#call("GET /flotilla/v1/services/:name", { ...options, parameters: { name } });
  }

  /** Returns each machine's status and the resource usage of its units. */
  reports(options?: CallOptions): Promise<Reports> {
    return this.#call("GET /flotilla/v1/reports", options);
  }

  /** Returns resource use over time, for up to 7 days. */
  history(query: HistoryQuery = {}, options?: CallOptions): Promise<History> {
    const input = { timeoutMs: HISTORY_MS, ...options, query: { ...query } };
    return this.#call("GET /flotilla/v1/history", input);
  }

  /** Lists entries of the audit trail, oldest first. */
  audit(query: AuditQuery = {}, options?: CallOptions): Promise<AuditEntry[]> {
    return this.#call("GET /flotilla/v1/audit", { ...options, query: { ...query } });
  }

  /** Checks every machine and the cluster as a whole, and returns the problems found. */
  doctor(options?: CallOptions): Promise<Diagnosis> {
    return this.#call("GET /flotilla/v1/doctor", { timeoutMs: DOCTOR_MS, ...options });
  }

  /** Accepts a warning until it changes, or acknowledges lost writes. `id` is the finding's. */
  acceptFinding(id: string, options?: CallOptions): Promise<AcceptedFinding> {
    const input = { timeoutMs: DOCTOR_MS, ...options, body: { finding: id } };
    return this.#call("POST /flotilla/v1/doctor/accept", input);
  }

  /** Makes an accepted finding count again. */
  async reopenFinding(id: string, options?: CallOptions): Promise<void> {
    await this.#call("POST /flotilla/v1/doctor/reopen", { ...options, body: { finding: id } });
  }

  /** Returns the tunnel, subnets, container addresses and service addresses. */
  network(options?: CallOptions): Promise<NetworkInfo> {
    return this.#call("GET /flotilla/v1/network", options);
  }

  /** Creates a network with a subnet. Rejects with `bad-request` if the subnet is in use. */
  async createNetwork(name: string, body: NetworkSubnet, options?: CallOptions): Promise<void> {
    await this.#call("PUT /flotilla/v1/networks/:name", { ...options, parameters: { name }, body });
  }

  /** Removes a network that {@link createNetwork} has made. Rejects with `not-found` for any other. */
  async removeNetwork(name: string, options?: CallOptions): Promise<void> {
    await this.#call("DELETE /flotilla/v1/networks/:name", { ...options, parameters: { name } });
  }

  /** Gives a unit's container the name and addresses that it had in another engine. */
  async keepIdentity(name: string, body: KeptIdentity, options?: CallOptions): Promise<void> {
    const request = { ...options, parameters: { name }, body };
    await this.#call("PUT /flotilla/v1/kept-identities/:name", request);
  }

  /** Undoes {@link keepIdentity}. A running container keeps its addresses. */
  async forgetIdentity(name: string, options?: CallOptions): Promise<void> {
    const request = { ...options, parameters: { name } };
    await this.#call("DELETE /flotilla/v1/kept-identities/:name", request);
  }

  /** Lists the valid API tokens, without their secrets. */
  tokens(options?: CallOptions): Promise<TokenInfo[]> {
    return this.#call("GET /flotilla/v1/tokens", options);
  }

  /** Creates an API token. Its secret is returned only once. */
  createToken(body: PostToken, options?: CallOptions): Promise<NewToken> {
    return this.#call("POST /flotilla/v1/tokens", { ...options, body });
  }

  /** Revokes an API token. Rejects with `not-found` if it does not exist. */
  async revokeToken(id: string, options?: CallOptions): Promise<void> {
    await this.#call("DELETE /flotilla/v1/tokens/:id", { ...options, parameters: { id } });
  }

  #call<R extends Route>(route: R, input?: Input<R> | CallOptions): Promise<Routes[R]["gives"]> {
    return call(this.#connection, route, input);
  }
}

/**
 * Creates a client for the cluster at the given endpoints. It keeps no connection open between
 * calls.
 *
 * @throws ClientError `bad-endpoint`
 *
 * @example
 * ```ts
 * const cluster = createClient({
 *   endpoints: ["http://10.0.0.7:49153"],
 *   token: process.env.FLOTILLA_TOKEN,
 * });
 * ```
 */
export function createClient(options: ConnectionOptions): Client {
  return new Client(options);
}
