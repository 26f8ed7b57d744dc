/**
 * Early releases submitted deployments without `claims`, and `up`s without `intent`. Both follow from the
 * tasks. Release 0.7.0 derives the same values if they are missing.
 */
import { resourcesOf } from "../../state/data/claims.js";
import type { Records } from "../../state/records.js";
import { isChange, servicesOfTasks } from "../deployments/index.js";
import type { Migration } from "./migration.js";

type Deployment = Records["deployment"];

export const deploymentClaims: Migration = {
  task: "add claims and intents to deployments",
  upgrades: { deployment: (record, name) => withIntent(withClaims(record, name)) },
};

/** Such a deployment began its tasks at once, so its claims are granted. One that has ended needs none. */
function withClaims(record: Deployment, name: string): Deployment {
  if (record.phase !== "running" || record.claims !== undefined) return record;
  const [project] = name.split("/");
  const units = (record.tasks ?? []).flatMap(({ unit }) => unit ?? []);
  const resources = [`project:${project}`, ...resourcesOf("unit", units)];
  const operations = [{ type: "deployment", resources }];
  return { ...record, claims: { operations, needs: [], granted: true } };
}

function withIntent(record: Deployment): Deployment {
  const { action, tasks, intent } = record;
  if (action !== "up" || tasks === undefined || intent !== undefined) return record;
  const change = tasks.some(isChange) ? "versions" : "none";
  const services = servicesOfTasks(tasks);
  return { ...record, intent: { change, services, isWholeProject: false, unawaited: [] } };
}
