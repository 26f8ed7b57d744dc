// A machine that saves or restores data holds credentials that can read and delete every backup. An exposed
// machine gets them only after an admin has accepted that.

import type { Acceptance, Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { NodeError } from "../../errors.js";
import { isExposed } from "../../state/membership/distant.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { DataMap } from "../data/index.js";
import { EXCLUDED_BY_SETTINGS, exclusionOf } from "./exclusions.js";
import { type Item, type Known, listItems } from "./items.js";
import { settingsOf } from "./settings.js";

const CODE = "backup-access";

/** Tells whether a machine may get the credentials of the configured repository. */
export function mayHoldCredentials(view: ClusterView, machine: string): boolean {
  return !isExposed(view, machine) || settingsOf(view)?.trusted?.includes(machine) === true;
}

/** Throws unless a machine may get the credentials of the configured repository. */
export function requireTrusted(view: ClusterView, machine: string): void {
  if (mayHoldCredentials(view, machine)) return;
  const name = nameOfMachine(view, machine);
  const message = `machine ${name} is exposed, so it does not get the repository's credentials`;
  throw new NodeError("volume-conflict", message, { hint: trustHint(name) });
}

/** Returns the advice for a machine that may not get the credentials. */
export function trustHint(machineName: string): string {
  return `flotilla backup configure --accept ${CODE}:${machineName} lets it read and delete all backups, and --exclude leaves its data out`;
}

/** Lists the items on exposed machines that are backed up with these exclusions. */
export function exposedItems(known: Known, exclude: readonly string[]): Item[] {
  const items = listItems(known)
    .filter(({ machine }) => isExposed(known.view, machine))
    .filter(({ method, reason }) => method !== "none" || reason === EXCLUDED_BY_SETTINGS);
  if (items.length === 0) return [];
  const map = new DataMap(known);
  return items.filter((item) => !exclusionOf(map, item, exclude).isWhole);
}

/** Returns the consequence of giving the credentials to each machine that has one of these items. */
export function accessConsequences(items: readonly Item[]): Consequence[] {
  return [...Map.groupBy(items, ({ machineName }) => machineName)].map(([machine, own]) => {
    const names = own.map(({ name }) => name).join(", ");
    const message = `to back up ${names}, the exposed machine ${machine} gets credentials that can read and delete all backups`;
    return consequence(CODE, machine, message, "--exclude leaves a volume or path out instead");
  });
}

/** Lists the exposed machines that a request accepts by name. One without data needs that for a restore. */
export function acceptedByName(view: ClusterView, { accept = [] }: Acceptance): string[] {
  return [...view.records.member]
    .filter(([id, { value }]) => isExposed(view, id) && value.removed !== true)
    .filter(([id]) => accept.includes(`${CODE}:${nameOfMachine(view, id)}`))
    .map(([id]) => id);
}
