import type { RefusalCause, ServiceRefusal, Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { DeploymentRecord, OutageRecord } from "../records.js";

/** A cause in the user's words, and its remedy for a service that cannot start first. */
interface Explanation {
  readonly reason: string;
  readonly remedy: string;
}

const EXPLANATIONS: Readonly<Record<RefusalCause, Explanation>> = {
  "failed-release": {
    reason: "its new container failed after the old one had stopped",
    remedy: "try a release elsewhere first; flotilla compose up --from copies a Compose project",
  },
  "slow-stop": {
    reason: "its old container was slow to stop",
    remedy: "make the program exit on its stop signal, or lower stop_grace_period",
  },
  "slow-start": {
    reason: "its new container was slow to start",
    remedy:
      "move slow work into a job that runs before it, or raise flotillad's --replacement-wait",
  },
  "late-health-check": {
    reason: "its new container listened long before it passed its health check",
    remedy: "set healthcheck.start_period and start_interval, and check only what requests need",
  },
};

/** For the causes of a newer machine. */
const UNKNOWN: Explanation = {
  reason: "its replacement outlasted their wait",
  remedy: "raise flotillad's --replacement-wait",
};

const START_FIRST =
  "set deploy.update_config.order to start-first, so that the old container serves meanwhile";

/** Sums up the outages of each service. It is a pure function. `nowMs` is the time since the epoch. */
export function refusalsOf(record: DeploymentRecord, nowMs: number): ServiceRefusal[] {
  const outages = (record.outages ?? []).filter(
    ({ service, isCovered }) => !isCovered && !isRemoved(service, record),
  );
  const services = new Set(outages.map(({ service }) => service));
  return [...services].map((service) => {
    const own = outages.filter((outage) => outage.service === service);
    const wasReverted = record.tasks?.some(
      (task) => task.service === service && task.state === "reverted",
    );
    return describeRefusal(own, wasReverted === true, record.endedAt, nowMs);
  });
}

/** Returns a refusal as a warning of its deployment. */
export function refusalWarning({ message, hint }: ServiceRefusal): Warning {
  return harmless(`warning: ${message}\n  hint: ${hint}`);
}

/** A removed service is meant to stay down. One that only loses some units has other tasks too. */
function isRemoved(service: string, { tasks = [] }: DeploymentRecord): boolean {
  const own = tasks.filter((task) => task.service === service);
  return (
    own.length > 0 && own.every(({ action, state }) => action === "remove" && state === "done")
  );
}

function describeRefusal(
  outages: readonly OutageRecord[],
  wasReverted: boolean,
  endedAt: number | undefined,
  nowMs: number,
): ServiceRefusal {
  const untilMs = endedAt ?? nowMs;
  const durationOf = ({ refusedMs, refusingSince = untilMs }: OutageRecord): number =>
    refusedMs + Math.max(0, untilMs - refusingSince);
  const totalOf = (outage: OutageRecord): number =>
    outages
      .filter(({ container }) => container === outage.container)
      .reduce((sum, each) => sum + durationOf(each), 0);

  // Replicas that were down together had clients again when the first one returned.
  const decisive = outages.reduce((a, b) => (totalOf(b) <= totalOf(a) ? b : a));
  const { service, startFirst, refusingSince } = decisive;
  const refusedMs = totalOf(decisive);
  const isOngoing = refusingSince !== undefined;
  const cause = wasReverted ? "failed-release" : decisive.cause;

  const { reason, remedy } = Object.hasOwn(EXPLANATIONS, cause) ? EXPLANATIONS[cause] : UNKNOWN;
  const seconds = Math.max(1, Math.round(refusedMs / 1_000));
  let what = `refused clients for ${seconds} s`;
  if (isOngoing && endedAt === undefined) what = `has ${what} and is still down`;
  // The history shows this long afterwards, when a later deployment may have repaired the service.
  if (isOngoing && endedAt !== undefined) what += " and was still down at the deployment's end";
  let hint = remedy;
  if (startFirst === "possible") hint = START_FIRST;
  if (startFirst === "needs-check") hint = `add a healthcheck and ${START_FIRST}`;

  const message = `${service} ${what}, because ${reason}`;
  return { service, refusedMs, ...(isOngoing && { isOngoing }), cause, message, hint };
}
