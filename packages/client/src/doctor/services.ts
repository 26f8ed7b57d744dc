import { isOneOf } from "@flotilla/internal";
import type { Finding } from "../api/doctor.js";
import type { ServiceVerdict } from "../status/service-verdict.js";
import type { FindingCode } from "./codes.js";

/** The findings that say that a replica does not work. */
const FAULTS: readonly FindingCode[] = [
  "unit-unplaced",
  "unit-waiting",
  "unit-not-started",
  "unit-failed",
  "unit-restarting",
  "unit-unhealthy",
];

/** Makes errors of the findings about the replicas of services that are down. */
export function withSeverities(
  findings: readonly Finding[],
  verdicts: readonly ServiceVerdict[],
): Finding[] {
  const faulty = verdicts
    .filter(({ severity }) => severity === "error")
    .flatMap(({ containers }) => containers)
    .filter(({ problem }) => problem !== undefined);
  // The finding about a container that waits may be that of its pod.
  const places = new Set(faulty.flatMap(({ unit }) => [unit.name, unit.pod]));

  return findings.map((finding) => {
    const isError = places.has(finding.where) && isOneOf(finding.code, FAULTS);
    return isError ? { ...finding, severity: "error" } : finding;
  });
}
