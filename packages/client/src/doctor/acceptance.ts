import type { Finding } from "../api/doctor.js";

/** Tells whether a finding reports an event that nobody can fix, and not a present condition. */
export function isPast({ code }: Finding): boolean {
  return code === "volume-writes-lost";
}

/** Tells whether an admin may accept a finding. */
export function isAcceptable(finding: Finding): boolean {
  return finding.severity === "warning" || isPast(finding);
}
