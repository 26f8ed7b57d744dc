import type {
  Acceptance,
  DeploymentInfo,
  DeploymentPlan,
  DeploymentRequest,
  ProjectRevision,
} from "@flotilla/client";
import { ApiError, call } from "../api/http.js";
import { count } from "../format.js";
import { explained, isFolder, nameOf } from "../state/cluster.js";
import type { Unit } from "../state/model.js";
import type { Action, Progress } from "./action.js";

/** How long the dialog follows a deployment. The deployment does not depend on it. */
const FOLLOW_MS = 3_600_000;
const POLL_MS = 300;
/** How long the cluster may be out of reach meanwhile, as when the update replaces the user's proxy. */
const OUTAGE_MS = 120_000;

/** Start, restart and stop of a project's `members`, or of one service, as `flotilla compose` does them. */
export function projectActions(
  project: string,
  members: readonly Unit[],
  service?: string,
): Action[] {
  // A scheduled job is stopped between its runs, so its timer stands for it.
  const units = members.filter((unit) => isTimer(unit) || !isScheduled(unit, members));
  const launched = units.filter(({ desired, finished }) => desired === "launched" && !finished);
  const action = (
    verb: string,
    action: "start" | "restart" | "stop",
    explanation: string,
  ): Action => ({
    verb,
    subject: service ?? project,
    role: "deploy",
    explanation,
    isDisruptive: action !== "start",
    prepare: deployment(project, { action, scope: {}, ...(service && { services: [service] }) }),
  });
  const start = action("Start", "start", "Services start in dependency order. Schedules resume.");
  const restart = action(
    "Restart",
    "restart",
    "If a service has replicas, they restart one after the other.",
  );
  const stop = action(
    "Stop",
    "stop",
    "Services stop, and keep their data. Schedules are suspended.",
  );
  return [
    ...(units.some(({ desired }) => desired !== "launched") ? [start] : []),
    ...(launched.some((unit) => !isTimer(unit) && unit.states.length > 0) ? [restart] : []),
    ...(launched.length > 0 ? [stop] : []),
  ];
}

/** Whether a unit belongs to a service that has a timer among `members`. */
export function isScheduled({ compose }: Unit, members: readonly Unit[]): boolean {
  return members.some((other) => isTimer(other) && other.compose?.service === compose?.service);
}

/** As `flotilla compose rollback`. */
export function projectRollback(
  project: string,
  { revision, services, checkpoint }: ProjectRevision,
): Action {
  const names = services.map(({ service }) => service).join(", ");
  const content = isFolder(project) ? "units" : `${count(services.length, "service")} (${names})`;
  return {
    verb: "Restore",
    subject: `revision ${revision} of ${project}`,
    role: "deploy",
    isDisruptive: true,
    explanation:
      `The project returns to this revision's ${content} in ` +
      "rolling updates, and other services are removed. The data in volumes is not rolled back." +
      (checkpoint
        ? ` It has a checkpoint: flotilla compose -p ${project} rollback --data ${revision} --dry-run shows what that would restore.`
        : ""),
    prepare: deployment(project, { action: "rollback", revision }),
  };
}

/** As `flotilla compose cancel`. */
export function cancelAction({ project, id, services }: DeploymentInfo): Action {
  const waiting = services.filter(({ state, action }) => state === "waiting" && action !== "none");
  const parameters = { name: project, id };
  return {
    verb: "Cancel deployment",
    subject: `of ${project}`,
    role: "deploy",
    isDisruptive: true,
    dismissal: "Let it run",
    explanation:
      "No further step starts. Rolling updates that have begun continue, and nothing is undone.",
    prepare: async () => ({
      ...(waiting.length > 0 && { steps: waiting.map(({ service }) => `Skip ${service}`) }),
      apply: (acceptance) =>
        call("POST /flotilla/v1/deployments/:name/:id/cancel", { parameters, acceptance }),
    }),
  };
}

function isTimer({ name }: Unit): boolean {
  return name.endsWith(".timer");
}

function deployment(name: string, request: DeploymentRequest): Action["prepare"] {
  return async () => {
    const plan = await planDeployment(name, request);
    return {
      steps: stepsOf(plan, request),
      consequences: plan.consequences,
      apply: (acceptance, report) => runDeployment(name, request, plan, acceptance, report),
    };
  };
}

/** Asks the cluster what a request would do. */
export function planDeployment(name: string, request: DeploymentRequest): Promise<DeploymentPlan> {
  return call("POST /flotilla/v1/deployments/:name/plan", { parameters: { name }, body: request });
}

/** Submits a request, and waits for its end. The cluster refuses it if its plan has changed meanwhile. */
export async function runDeployment(
  name: string,
  request: DeploymentRequest,
  plan: DeploymentPlan,
  acceptance: Acceptance,
  report: (progress: Progress) => void,
): Promise<void> {
  const parameters = { name, id: randomId() };
  const body = { request, expected: plan.digest, ...acceptance };
  report({ project: name, plan });
  // The submission of an update pulls its images.
  await call("PUT /flotilla/v1/deployments/:name/:id", { parameters, body, timeoutMs: FOLLOW_MS });

  const {
    phase,
    failure,
    undone = [],
  } = await follow(parameters, (deployment) => report({ project: name, plan, deployment }));
  if (failure !== undefined) throw new ApiError(0, explained(failure.message, name), failure.hint);
  if (phase !== "done") throw new Error(`The deployment is ${phase}.`);
  if (undone.length > 0) {
    const text = undone.map(({ message }) => explained(message, name)).join("; ");
    throw new ApiError(0, text, undone[0]?.hint);
  }
}

/** Reports a deployment's states, and returns the last. It polls, because a proxy may buffer a stream. */
async function follow(
  parameters: Readonly<Record<"name" | "id", string>>,
  report: (deployment: DeploymentInfo) => void,
): Promise<DeploymentInfo> {
  const deadline = Date.now() + FOLLOW_MS;
  let answeredAt = Date.now();
  for (;;) {
    try {
      const deployment = await call("GET /flotilla/v1/deployments/:name/:id", { parameters });
      answeredAt = Date.now();
      report(deployment);
      if (!isActive(deployment) || answeredAt > deadline) return deployment;
    } catch (error) {
      const isRefusal = error instanceof ApiError && error.status >= 400 && error.status < 500;
      if (isRefusal || Date.now() - answeredAt > OUTAGE_MS) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Tells whether a deployment has not ended yet. */
export function isActive({ phase }: DeploymentInfo): boolean {
  return phase === "preparing" || phase === "running";
}

function stepsOf({ containers, services }: DeploymentPlan, request: DeploymentRequest): string[] {
  const verb =
    request.action === "stop" ? "Suspend" : request.action === "start" ? "Resume" : "Set";
  return [
    ...containers.map(
      ({ action, unit }) => `${action[0]?.toUpperCase()}${action.slice(1)} ${nameOf(unit).text}`,
    ),
    ...services.flatMap(({ service, timer }) =>
      timer ? `${verb} the schedule of ${service}` : [],
    ),
  ];
}

/** Browsers offer `randomUUID` only over HTTPS and on localhost. */
function randomId(): string {
  const bytes = [...crypto.getRandomValues(new Uint8Array(16))];
  return bytes.map((byte) => byte.toString(16).padStart(2, "0")).join("");
}
