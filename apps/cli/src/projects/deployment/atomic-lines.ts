import type { DeploymentInfo } from "@flotilla/client";
import { printable } from "../../output/printable.js";

/** Says what the cluster has undone of an atomic deployment that has failed, and what it could not. */
export function atomicLines(
  { project, undo, services }: DeploymentInfo,
  rollback: DeploymentInfo | undefined,
): string[] {
  if (undo === undefined) return [];
  if (rollback === undefined)
    return [printable(`Project ${project} was not rolled back: ${undo.reason}`)];

  const { revision, kept } = undo;
  const exceptions = kept.map(
    ({ service, reason }) => `${service} was not rolled back, because ${reason}`,
  );
  if (rollback.phase !== "done") {
    const cause = rollback.failure?.message ?? "it was cancelled";
    return [`The rollback to revision ${revision} has failed: ${cause}`, ...exceptions].map(
      printable,
    );
  }

  const hasReturned =
    rollback.revision !== undefined || services.some(({ state }) => state === "reverted");
  if (!hasReturned && kept.length > 0) {
    return [`Project ${project} was not rolled back.`, ...exceptions].map(printable);
  }

  const missed = (rollback.undone ?? []).map(({ message }) => message);
  const isWhole = exceptions.length + missed.length === 0;
  const result = isWhole
    ? `runs revision ${revision} again`
    : `was partly rolled back to revision ${revision}`;
  const summary = `Project ${project} ${result}. The data in volumes was not rolled back.`;
  return [summary, ...exceptions, ...missed].map(printable);
}
