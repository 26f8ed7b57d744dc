// A plan's digest covers what the user decides: which containers, volumes and checkpoints are created,
// replaced or deleted, and which data is kept or restored. It leaves out all that depends on whether a
// container runs at that moment, or a crash loop would refuse the deployment that is meant to end it.
import { createHash } from "node:crypto";
import type { CheckpointData, DeploymentPlan, ServicePlan } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { Program } from "./program.js";

type Changes = Pick<DeploymentPlan, "services" | "containers" | "volumes" | "restores">;
type DataFacts = Partial<Pick<DeploymentPlan, "checkpoint" | "restoresData" | "dropsCheckpoints">>;

/** Identifies the changes that a plan shows, so that a client can confirm exactly those. */
export function digestOfChanges({ services, containers, volumes, restores }: Changes): string {
  const lasting = containers.filter(({ action }) =>
    isOneOf(action, ["create", "replace", "remove"]),
  );
  return hashOf([services.map(decidedChange), lasting, volumes, restores]);
}

/** Adds facts about data to a plan, and makes its digest depend on them. */
export function withFacts(program: Program, facts: DataFacts): Program {
  const { checkpoint, restoresData, dropsCheckpoints } = facts;
  const digest = hashOf([
    program.plan.digest,
    checkpoint && { ...checkpoint, data: checkpoint.data.map(placeOf) },
    restoresData && { ...restoresData, data: restoresData.data.map(placeOf) },
    dropsCheckpoints,
  ]);
  return { ...program, plan: { ...program.plan, ...facts, digest } };
}

/** Omits the action, which also says whether the service is started, and whether its update is a rolling one. */
function decidedChange(plan: ServicePlan): object {
  const { service, action, changed, instances, add, remove, replace, inPlace, onDemand } = plan;
  const setsSchedule = action === "schedule";
  return { service, changed, instances, add, remove, replace, inPlace, onDemand, setsSchedule };
}

/** Omits the writers and their pause. A job that has finished is no writer, and only a running Redis must stop. */
function placeOf({ name, machineName, path }: CheckpointData): object {
  return { name, machineName, path };
}

function hashOf(facts: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(facts)).digest("hex").slice(0, 32);
}
