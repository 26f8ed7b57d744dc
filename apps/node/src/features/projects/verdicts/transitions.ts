// The only rules by which a verdict changes. Everything else reads the result.
import type { UnitGroup } from "../revisions/deployed-state.js";
import type { Judgement, Verdicts } from "./records.js";
import { versionId } from "./versions.js";

/** A version is proven once it has been stable for this long. */
export const PROOF_MS = 600_000;

/** The judgement of a version that is new. */
export const PENDING: Judgement = { verdict: "pending" };

/**
 * The readiness of a version's containers. `proven` is `stable` for {@link PROOF_MS}. `crashed` means
 * that one has exited, and is not stable again yet.
 */
export type Evidence = "stable" | "proven" | "crashed" | "failed" | "none";

type Verdict = Judgement["verdict"];

/** The changes of a verdict before the version is proven. */
const NEXT_VERDICTS: Record<Verdict, Partial<Record<Evidence, Verdict>>> = {
  pending: { stable: "good" },
  good: { crashed: "suspect", failed: "bad" },
  suspect: { stable: "good", failed: "bad" },
  bad: {},
};

/** The findings of a deployment that has ended. */
export interface DeploymentEvidence {
  /** The deployed versions that are stable. */
  readonly stable: readonly UnitGroup[];
  /** The deployed versions that it has asked for, if it has succeeded. */
  readonly released: readonly UnitGroup[];
}

/**
 * Returns a version's judgement after new evidence, or the same object if that changes nothing. A
 * program that keeps crashing is stable for a moment after each manual start, so only proof clears
 * a bad verdict.
 */
export function withEvidence(known: Judgement, evidence: Evidence): Judgement {
  if (known.isProven) return known;
  if (evidence === "proven") return { ...known, verdict: "good", isProven: true };
  const verdict = NEXT_VERDICTS[known.verdict][evidence];
  return verdict === undefined ? known : { ...known, verdict };
}

/** Returns the verdicts after a deployment. */
export function afterDeployment(
  before: Verdicts,
  { stable, released }: DeploymentEvidence,
): Verdicts {
  const verdicts = new Map(before);
  for (const id of stable.map(versionId)) {
    verdicts.set(id, withEvidence(verdicts.get(id) ?? PENDING, "stable"));
  }
  for (const id of released.map(versionId)) {
    const { isFromFailure: _, ...judgement } = verdicts.get(id) ?? PENDING;
    verdicts.set(id, judgement);
  }
  return verdicts;
}

/** Adds the versions that a deployment has brought. Those that are known keep their judgement. */
export function withNewVersions(
  before: Verdicts,
  groups: readonly UnitGroup[],
  hasFailed: boolean,
): Verdicts {
  const verdicts = new Map(before);
  const judgement = hasFailed ? { ...PENDING, isFromFailure: true } : PENDING;
  for (const group of groups) verdicts.getOrInsert(versionId(group), judgement);
  return verdicts;
}
