// The one answer to "does this service work?". `compose ps`, doctor, alerts and the dashboard ask here.

import type { ContainerStatus } from "../api/deployments/progress.js";
import type { UnitInfo, UnitStateInfo } from "../api/units.js";
import { composeServiceOf, isServiceContainer } from "./container-name.js";
import { statesOfUnit } from "./container-status.js";
import { type ContainerVerdict, judgeContainer } from "./container-verdict.js";

/**
 * - `up`: a replica works, and none has a problem.
 * - `starting`: no replica works yet, as during a first start or a planned replacement.
 * - `degraded`: a replica has a problem while another works, or a job has a problem.
 * - `down`: it should run, a replica has a problem, and none works.
 * - `stopped`: it was stopped, or never started.
 * - `finished`: its containers have exited successfully.
 */
export type ServiceCondition = "up" | "starting" | "degraded" | "down" | "stopped" | "finished";

/** The verdict on a Compose service, on the numbered instances of a template, or on another service unit. */
export interface ServiceVerdict {
  /** Such as `web` in a project, `web@` in a folder, or else `web@.service` or `web.service`. */
  readonly service: string;
  readonly project?: string;
  readonly condition: ServiceCondition;
  /** `error` if it is down, and `warning` if it is degraded. */
  readonly severity?: "error" | "warning";
  /** Present with `severity`: one line, such as `shop-web-1 exited with code 1`. */
  readonly reason?: string;
  readonly containers: readonly ContainerVerdict[];
}

type Identity = Pick<ServiceVerdict, "service" | "project">;

/**
 * Judges every service that has a replica. It needs no clock, because the cluster reports each
 * container's recent crashes.
 *
 * @example
 * ```ts
 * const verdicts = judgeServices(await cluster.units(), await cluster.states());
 * for (const { condition, reason } of verdicts) if (condition === "down") console.log(reason);
 * ```
 */
export function judgeServices(
  units: readonly UnitInfo[],
  states: readonly UnitStateInfo[],
): ServiceVerdict[] {
  const unitsByName = new Map(units.map((unit) => [unit.name, unit]));
  const statesByUnit = new Map<string, UnitStateInfo[]>();
  for (const state of states) {
    const own = statesByUnit.get(state.name) ?? [];
    own.push(state);
    statesByUnit.set(state.name, own);
  }

  const services = new Map<string, Identity & { containers: ContainerVerdict[] }>();
  for (const unit of units.filter(isReplica)) {
    const identity = identityOf(unit);
    const key = `${unit.compose?.project ?? ""}/${identity.service}`;
    const service = services.get(key) ?? { ...identity, containers: [] };
    services.set(key, service);

    const pod = unitsByName.get(unit.pod ?? "");
    for (const state of statesOfUnit(unit, statesByUnit.get(unit.name) ?? [])) {
      service.containers.push(judgeContainer({ unit, state }, pod));
    }
  }
  return [...services.values()].map((service) => ({ ...service, ...judge(service.containers) }));
}

/** The numbered instances of a template stand in for each other, also in a folder. */
function identityOf({ name, compose }: UnitInfo): Identity {
  if (compose === undefined) return { service: name.replace(/@\d+\./, "@.") };
  return { ...compose, service: compose.service.replace(/@\d+$/, "@") };
}

function isReplica(unit: UnitInfo): boolean {
  if (composeServiceOf(unit) !== undefined) return isServiceContainer(unit);
  const isService = unit.name.endsWith(".service") && !unit.name.includes("@.");
  return isService && unit.oneOff === undefined;
}

function judge(
  containers: readonly ContainerVerdict[],
): Pick<ServiceVerdict, "condition" | "severity" | "reason"> {
  const hasAny = (...statuses: ContainerStatus[]): boolean =>
    containers.some(({ status }) => statuses.includes(status));
  const isWorking = hasAny("running", "healthy");

  const faulty = containers.find(({ problem }) => problem !== undefined);
  if (faulty !== undefined) {
    const reason = `${faulty.name} ${faulty.reason}`;
    return isWorking || faulty.unit.job
      ? { condition: "degraded", severity: "warning", reason }
      : { condition: "down", severity: "error", reason };
  }

  if (isWorking) return { condition: "up" };
  const launched = containers.filter(({ unit }) => unit.desired === "launched");
  if (launched.length === 0) return { condition: "stopped" };
  if (hasAny("pending", "starting", "restarting", "stopping")) return { condition: "starting" };
  const hasStopped = launched.some(
    ({ unit, state }) => unit.run?.type === "stopped" && state?.container?.exitCode !== 0,
  );
  return { condition: hasStopped ? "stopped" : "finished" };
}
