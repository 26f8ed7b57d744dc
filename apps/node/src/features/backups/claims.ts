import {
  type ClaimSource,
  type OperationClaim,
  type Resource,
  resourcesOf,
} from "../../state/data/claims.js";
import type { Records } from "../../state/records.js";
import { splitName } from "../data/index.js";
import type { Item } from "./items.js";

/** The claims of backups and restores, which their operations' records list. */
export const backupClaims: ClaimSource = {
  operations: (view) =>
    [...view.records.backupOperation.values()].flatMap(({ value }) =>
      (value.claims ?? []).map(({ type, resources }): OperationClaim => {
        const operation = type === "restore" || type === "backup-stop" ? type : "backup";
        return {
          type: "operation",
          operation,
          holder: holderOf(value),
          what: operation === "restore" ? "a restore from a backup" : "a backup",
          hint: "wait until flotilla backup status no longer shows it",
          resources: resources as Resource[],
        };
      }),
    ),
};

/** Returns the holder of an operation's claims. */
export function holderOf(
  operation: Pick<Records["backupOperation"], "type" | "machine" | "startedAt">,
): string {
  return `${operation.type} ${operation.machine} ${operation.startedAt}`;
}

/**
 * Returns the resources that stand for some items. They include the project, because its jobs may change
 * the data over the network without mounting it.
 */
export function resourcesOfItems(
  items: readonly Pick<Item, "type" | "name" | "users" | "project" | "outerWriters">[],
): Resource[] {
  return [
    ...resourcesOf(
      "project",
      items.flatMap(({ project }) => project ?? []),
    ),
    ...resourcesOf(
      "volume",
      items.flatMap(({ type, name }) => (type === "volume" ? splitName(name)[0] : [])),
    ),
    ...resourcesOf(
      "unit",
      items.flatMap(({ users, outerWriters = [] }) => [...users, ...outerWriters]),
    ),
  ];
}
