import { isOneOf } from "@flotilla/internal";
import type { Finding, FindingMatch, KnownMatch } from "../api/doctor.js";
import type { FindingCode } from "./codes.js";

/** Standing advice. It comes last, so that it hides no fault. */
const ADVICE: readonly FindingCode[] = [
  "no-backups",
  "backup-stops-services",
  "replicas-on-one-machine",
  "path-ties-service",
  "context-outdated",
  "ingress-no-acme",
  "network-unencrypted",
  "mixed-versions",
];

/** Matches the findings that say that a machine is down or does not answer. */
export function machineDown(name: string): KnownMatch {
  return { codes: ["store-member-down", "machine-down", "machine-unreachable"], where: name };
}

/** Matches the findings that say that a unit is not running, or is not healthy. */
export function unitDown(name: string): KnownMatch {
  const codes: FindingCode[] = [
    "unit-unplaced",
    "unit-waiting",
    "unit-not-started",
    "unit-stopped",
    "unit-failed",
    "unit-restarting",
    "unit-unhealthy",
    "data-machine-down",
    "data-split",
    "grant-revoked",
  ];
  return { codes, where: name };
}

/** Matches the finding that the store has no quorum. */
export function noQuorum(): KnownMatch {
  return { codes: ["store-no-leader"] };
}

/**
 * Gives each finding its `id` and `cause`, and puts each root cause before its consequences. Groups with
 * an error come first, and then those with consequences. A link that would close a cycle is ignored.
 */
export function linkCauses(input: readonly Finding[]): Finding[] {
  const findings = withIds(input);
  const causes = new Map<Finding, Finding>();
  const followsFrom = (finding: Finding | undefined, ancestor: Finding): boolean =>
    finding !== undefined && (finding === ancestor || followsFrom(causes.get(finding), ancestor));
  const index = new Map<string, Finding[]>();
  for (const finding of findings) {
    append(index, finding.code, finding);
    append(index, `${finding.code} ${finding.where}`, finding);
  }
  const select = (matches: readonly FindingMatch[] = []): Finding[] =>
    matches.flatMap(({ codes, where }) =>
      codes.flatMap((code) => index.get(where === undefined ? code : `${code} ${where}`) ?? []),
    );
  const link = (effect: Finding, cause: Finding): void => {
    if (!causes.has(effect) && !followsFrom(cause, effect)) causes.set(effect, cause);
  };
  // A check that claims a consequence knows more than the general check that reported it.
  for (const cause of findings) for (const effect of select(cause.explains)) link(effect, cause);
  for (const effect of findings) for (const cause of select(effect.causedBy)) link(effect, cause);

  const effects = new Map<Finding | undefined, Finding[]>();
  for (const finding of findings) append(effects, causes.get(finding), finding);
  const groupOf = (finding: Finding): Finding[] => {
    const { causedBy: _, explains: __, ...shown } = finding;
    const cause = causes.get(finding)?.id;
    const below = (effects.get(finding) ?? []).flatMap(groupOf);
    return [{ ...shown, ...(cause !== undefined && { cause }) }, ...below];
  };
  const rank = (group: readonly Finding[]): number =>
    (group.some(({ severity }) => severity === "error") ? 0 : 2) +
    (group.length > 1 ? 0 : 1) +
    (group.every(({ code }) => isOneOf(code, ADVICE)) ? 1 : 0);
  return (effects.get(undefined) ?? [])
    .map(groupOf)
    .sort((a, b) => rank(a) - rank(b))
    .flat();
}

/** Gives each finding its ID. Those that would share one are numbered. */
function withIds(findings: readonly Finding[]): Finding[] {
  const seen = new Map<string, number>();
  return findings.map((finding) => {
    const { code, where, key } = finding;
    const id = key === undefined ? `${code}:${where}` : `${code}:${where}:${key}`;
    const count = (seen.get(id) ?? 0) + 1;
    seen.set(id, count);
    return { ...finding, id: count === 1 ? id : `${id}#${count}` };
  });
}

function append<K>(lists: Map<K, Finding[]>, key: K, finding: Finding): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [finding]);
  else list.push(finding);
}
