import type { Acceptance } from "./api/consequences.js";
import type { ImageCheck, PostImageCheck } from "./api/deployments/images.js";
import type { OneOffUnit, PostOneOff } from "./api/deployments/one-off.js";
import type { DeploymentPlan } from "./api/deployments/plan.js";
import type { DeploymentInfo, DeploymentLine } from "./api/deployments/progress.js";
import type { DeploymentRequest } from "./api/deployments/requests.js";
import type {
  KilledContainer,
  KillRequest,
  PinnedService,
  PostAllowedMachines,
  PostDestroy,
  PostHomes,
  PostPin,
  PostPreparation,
  PutDeployment,
  PutTurn,
  SubmittedDeployment,
  Turn,
} from "./api/deployments/routes.js";
import { SILENCE_MS } from "./api/heartbeat.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";
import { unaccepted } from "./consequences.js";
import { ClientError } from "./errors.js";
import { readLines } from "./lines.js";
import { repeatIfInterrupted } from "./outages.js";
import { pathOf } from "./path.js";
import { resumed } from "./resumed.js";
import { describeUndone } from "./undone.js";

/** A submission checks the images of all services before it responds, in milliseconds. */
const SUBMIT_MS = 600_000;
/** A request for a turn waits for up to 5 s. */
const TURN_MS = 15_000;

/** Tells whether a deployment keeps others of its project waiting. */
export function isActiveDeployment({ phase }: Pick<DeploymentInfo, "phase">): boolean {
  return phase === "preparing" || phase === "running";
}

/**
 * Calls for deployments, which the cluster runs without the caller.
 *
 * @example
 * ```ts
 * const id = crypto.randomUUID();
 * await api.deployments.submit("shop", id, { request: { action: "restart" } });
 * await api.deployments.wait("shop", id);
 * ```
 */
export class DeploymentClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Lists a project's last deployments, oldest first. */
  list(name: string, options: CallOptions = {}): Promise<DeploymentInfo[]> {
    const input = { ...options, parameters: { name } };
    return call(this.#connection, "GET /flotilla/v1/deployments/:name", input);
  }

  /** Returns a deployment. */
  get(name: string, id: string, options: CallOptions = {}): Promise<DeploymentInfo> {
    const input = { ...options, parameters: { name, id } };
    return call(this.#connection, "GET /flotilla/v1/deployments/:name/:id", input);
  }

  /** Plans a deployment. It changes nothing. */
  plan(name: string, body: DeploymentRequest, options: CallOptions = {}): Promise<DeploymentPlan> {
    const input = { ...options, parameters: { name }, body };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/plan", input);
  }

  /** Asks the registries for newer images of a project's services. It changes nothing. */
  checkImages(
    name: string,
    body: PostImageCheck = {},
    options: CallOptions = {},
  ): Promise<ImageCheck[]> {
    const input = { ...options, parameters: { name }, body, timeoutMs: SUBMIT_MS };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/images", input);
  }

  /** Chooses the machines of new volumes, as machine IDs by volume. It changes nothing. */
  homes(name: string, body: PostHomes, options: CallOptions = {}): Promise<Record<string, string>> {
    const input = { ...options, parameters: { name }, body };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/homes", input);
  }

  /** Lists the IDs of the machines that the placement of each service allows, by its unit. It changes nothing. */
  allowedMachines(
    name: string,
    body: PostAllowedMachines,
    options: CallOptions = {},
  ): Promise<Record<string, string[]>> {
    const input = { ...options, parameters: { name }, body };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/machines", input);
  }

  /** Records the machine of a sticky service, unless it has one, without deploying it. */
  pin(name: string, body: PostPin, options: CallOptions = {}): Promise<PinnedService> {
    const input = { ...options, parameters: { name }, body };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/pin", input);
  }

  /** Derives a one-off container from a deployed service, for `images.run`. It changes nothing. */
  oneOff(name: string, body: PostOneOff, options: CallOptions = {}): Promise<OneOffUnit> {
    const input = { ...options, parameters: { name }, body };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/one-off", input);
  }

  /** Removes a project's units in one deployment, and returns those that are gone. Remove the others singly. */
  destroy(name: string, body: PostDestroy, options: CallOptions = {}): Promise<string[]> {
    const input = { ...options, parameters: { name }, body, timeoutMs: SUBMIT_MS };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/destroy", input);
  }

  /** Sends a signal to a project's containers, even during a deployment. */
  kill(name: string, body: KillRequest, options: CallOptions = {}): Promise<KilledContainer[]> {
    const input = { ...options, parameters: { name }, body, timeoutMs: SUBMIT_MS };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/kill", input);
  }

  /** Takes a place in a project's queue. Repeat it within 30 s, until `id` is reserved or submitted. */
  awaitTurn(name: string, id: string, body: PutTurn, options: CallOptions = {}): Promise<Turn> {
    const input = { ...options, parameters: { name, id }, body, timeoutMs: TURN_MS };
    return call(this.#connection, "PUT /flotilla/v1/deployments/:name/:id/turn", input);
  }

  /** Gives up a place in a project's queue. */
  async leaveQueue(name: string, id: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name, id } };
    await call(this.#connection, "DELETE /flotilla/v1/deployments/:name/:id/turn", input);
  }

  /** Reserves a project while the caller builds and uploads. Repeat it within 30 s until the start. */
  prepare(
    name: string,
    id: string,
    body: PostPreparation = {},
    options: CallOptions = {},
  ): Promise<DeploymentInfo> {
    const input = { ...options, parameters: { name, id }, body };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/:id/prepare", input);
  }

  /** Submits a deployment. Repeating it with the same ID changes nothing. */
  submit(
    name: string,
    id: string,
    body: PutDeployment,
    options: CallOptions = {},
  ): Promise<SubmittedDeployment> {
    const input = { ...options, parameters: { name, id }, body, timeoutMs: SUBMIT_MS };
    return call(this.#connection, "PUT /flotilla/v1/deployments/:name/:id", input);
  }

  /** Starts a deployment that was submitted with `hold`. */
  start(name: string, id: string, options: CallOptions = {}): Promise<DeploymentInfo> {
    const input = { ...options, parameters: { name, id } };
    const attempt = (): Promise<DeploymentInfo> =>
      call(this.#connection, "POST /flotilla/v1/deployments/:name/:id/start", input);
    return repeatIfInterrupted(attempt, options);
  }

  /** Cancels a deployment, unless it has ended. */
  cancel(name: string, id: string, options: CallOptions = {}): Promise<DeploymentInfo> {
    const input = { ...options, parameters: { name, id } };
    return call(this.#connection, "POST /flotilla/v1/deployments/:name/:id/cancel", input);
  }

  /** Yields a deployment's state at each change, ending with its outcome. It resumes on any node. */
  follow(name: string, id: string, { signal }: CallOptions = {}): AsyncGenerator<DeploymentInfo> {
    const connection = this.#connection;
    const path = pathOf("GET /flotilla/v1/deployments/:name/:id/progress", { name, id });
    async function* open(): AsyncGenerator<DeploymentInfo | undefined> {
      // The node may be gone even before the first response, and the deployment still runs.
      if (isFirst) yield undefined;
      isFirst = false;
      const response = await connection.open({ method: "GET", path, signal });
      for await (const text of readLines(response, { silenceMs: SILENCE_MS })) {
        const line = text === "" ? undefined : (JSON.parse(text) as DeploymentLine);
        yield line?.result;
        if (line?.type === "done") return;
      }
      throw new ClientError("unreachable", "the connection was closed before the deployment ended");
    }
    let isFirst = true;
    return resumed({ open, endless: false, signal });
  }

  /**
   * Waits until a deployment is done. Rejects with `deployment-failed` if it failed, was cancelled, or has
   * left work undone that `accept` does not name. Aborting the wait does not stop the deployment.
   */
  async wait(
    name: string,
    id: string,
    options?: CallOptions & Acceptance,
  ): Promise<DeploymentInfo> {
    let last!: DeploymentInfo;
    for await (last of this.follow(name, id, options));
    const { action, phase, failure } = last;
    const undone = unaccepted(last.undone ?? [], options?.accept);
    if (undone.length > 0) {
      const { message, details, hint } = describeUndone(undone);
      throw new ClientError("deployment-failed", message, { details, hint, consequences: undone });
    }
    if (phase === "done") return last;
    const outcome = phase === "cancelled" ? "was cancelled" : "failed";
    const cause = failure === undefined ? "" : `: ${failure.message}`;
    throw new ClientError(
      "deployment-failed",
      `the ${action} of project ${name} ${outcome}${cause}`,
      {
        hint: failure?.hint,
        details: failure?.details ?? [],
      },
    );
  }
}
