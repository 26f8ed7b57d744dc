/**
 * Early releases submitted deployments without `claims`, which follow from the tasks. Release 0.7.0
 * derives the same values if they are missing. It also keeps a tally of failures in `intent`,
 * `failuresBefore` and `prepares`, and works without them.
 */
import { resourcesOf } from "../../state/data/claims.js";
import type { Records } from "../../state/records.js";
import type { Migration } from "./migration.js";

type Deployment = Records["deployment"];
type Tally = Partial<Record<"intent" | "failuresBefore" | "prepares", unknown>>;

export const deploymentClaims: Migration = {
  task: "add claims to deployments, and delete their tally of failures",
  upgrades: { deployment: (record, name) => withoutTally(withClaims(record, name)) },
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

function withoutTally(record: Deployment & Tally): Deployment {
  const { intent, failuresBefore, prepares, ...rest } = record;
  return (intent ?? failuresBefore ?? prepares) === undefined ? record : rest;
}
