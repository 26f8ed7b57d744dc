import type { KnownFinding } from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isInProgress, latestUpdate } from "../updates/index.js";
import type { Migration } from "./migration.js";
import { dataVersionOf, dueMigrations, obstaclesOf } from "./plan.js";

/** The most machines that a finding names. */
const NAMES_MAX = 5;

/** Names the machines that the next migration waits for, unless an update is about to change them. */
export function waitingFindings(view: ClusterView, all: readonly Migration[]): KnownFinding[] {
  const version = dataVersionOf(view);
  const next = dueMigrations(all, version).find(({ number }) => number > version);
  if (next === undefined || isInProgress(latestUpdate(view))) return [];

  const byCause = Object.groupBy(obstaclesOf(next, view), ({ cause }) => cause);
  const problems = [
    {
      machines: byCause.old,
      state: "with an older release",
      hint: "update them with flotilla update start VERSION, or install this release there and restart flotillad",
    },
    {
      machines: byCause.down,
      state: "that are down",
      hint: "start them, or remove each with flotilla machine remove NAME",
    },
  ];
  return problems.flatMap(({ machines, state, hint }): KnownFinding[] => {
    if (machines === undefined) return [];
    const names = machines.map(({ machine }) => machine).sort();
    const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
    const what = `the migration of the stored data waits for machines ${state}: ${names.slice(0, NAMES_MAX).join(", ")}${more}`;
    const code = "migration-waiting";
    return [{ severity: "warning", code, where: "cluster", key: state, what, hint }];
  });
}
