import type { MemberOptions } from "@flotilla/kv";
import { UsageError } from "./flags/spec.js";
import type { Flags } from "./flags/specs.js";

/** The audit log from its flags. Throws {@link UsageError}. */
export function auditOptions(flags: Flags): Pick<MemberOptions, "audit"> {
  const file = flags["audit-log"];
  const level = flags["audit-log-level"] ?? "changes";
  const prefixes = flags["audit-log-prefixes"];
  if (level !== "changes" && level !== "all") {
    throw new UsageError(`-audit-log-level must be "changes" or "all", not "${level}"`);
  }
  if (file === undefined || file === "") {
    const others = [flags["audit-log-level"], prefixes];
    if (others.every((one) => one === undefined)) return {};
    throw new UsageError("-audit-log-level and -audit-log-prefixes need -audit-log=FILE");
  }
  return {
    audit: { to: { file }, level, ...(prefixes ? { prefixes: prefixes.split(",") } : {}) },
  };
}
