import { denied, requireFeature } from "./checks.js";
import type { AccessFeature, AccessPolicy } from "./types.js";

const under = (service: string, feature: AccessFeature, methods: readonly string[]) =>
  methods.map((method) => [`/${service}/${method}`, feature] as const);

/** A method that is not listed needs full access, so a new method is refused by default. */
const FEATURE_OF_METHOD: ReadonlyMap<string, AccessFeature> = new Map([
  ...under("etcdserverpb.KV", "keys", ["Range", "RangeStream", "Put", "DeleteRange", "Txn"]),
  ...under("etcdserverpb.Watch", "keys", ["Watch"]),
  ...under("etcdserverpb.Lease", "leases", [
    "LeaseGrant",
    "LeaseRevoke",
    "LeaseKeepAlive",
    "LeaseTimeToLive",
    "LeaseLeases",
  ]),
  ...under("v3lockpb.Lock", "locks", ["Lock", "Unlock"]),
  ...under("v3electionpb.Election", "locks", [
    "Campaign",
    "Proclaim",
    "Leader",
    "Observe",
    "Resign",
  ]),
  ...under("etcdserverpb.Cluster", "status", ["MemberList"]),
  // Raising and clearing alarms is refused by the guard's admin check.
  ...under("etcdserverpb.Maintenance", "status", ["Status", "Alarm"]),
  ...under("etcdserverpb.Auth", "login", ["Authenticate", "AuthStatus"]),
]);

/** Returns a check that throws if a policy does not allow the method at `path`. */
export function methodCheck(path: string): (policy: AccessPolicy) => void {
  const feature = FEATURE_OF_METHOD.get(path);
  return (policy) => {
    if (feature === undefined) throw denied(policy);
    requireFeature(policy, feature);
  };
}
