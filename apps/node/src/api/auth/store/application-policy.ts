import { servicePrefix } from "@flotilla/discovery";
import type { AccessPolicy, KeyRange } from "@flotilla/kv";
import { folderRange, keyRange, overlaps } from "./key-ranges.js";
import type { PolicyContext } from "./policy-context.js";

/** Options of {@link applicationPolicy}. */
export interface ApplicationOptions {
  /** Names the caller, such as `certificate "ci" (role deploy)`. */
  readonly who: string;
  /** The privilege needed for the cluster's keys, for error messages, such as `an admin`. */
  readonly needs: string;
  /** Whether the caller may publish services of its own in the cluster's DNS domain. */
  readonly registers: boolean;
  /** The caller may change nothing, and so gets neither leases nor locks. */
  readonly isReadOnly?: boolean;
}

/**
 * The policy of a caller that is not trusted with cluster state. It may use every key outside the
 * cluster's prefixes, except for the DNS entries of machines and of services that units declare.
 */
export function applicationPolicy(
  context: PolicyContext,
  { who, needs, registers, isReadOnly }: ApplicationOptions,
): AccessPolicy {
  const { prefix, privatePrefix } = context.keys;
  const cluster = [folderRange(prefix), folderRange(privatePrefix)];
  const domain = folderRange(servicePrefix("x", context.domain).slice(0, -"x/".length));
  const mayRead = (range: KeyRange): boolean => !cluster.some((each) => overlaps(each, range));
  if (isReadOnly) {
    return {
      reason: `${who} may only read application keys; changes need deploy, and ${prefix} needs ${needs}`,
      features: ["keys", "status", "login"],
      mayRead,
      mayPut: () => false,
      mayDelete: () => false,
    };
  }
  const mayWrite = (range: KeyRange): boolean => {
    if (!mayRead(range)) return false;
    if (!overlaps(domain, range)) return true;
    return registers && clusterNames(context)?.some((each) => overlaps(each, range)) === false;
  };
  return {
    reason: `${who} may use only application keys; ${prefix} and store administration need ${needs}`,
    features: ["keys", "leases", "lease-ids", "locks", "status", "login"],
    mayRead,
    mayPut: (key) => mayWrite(keyRange(key)) && mayWrite(keyRange(asDnsKey(key))),
    mayDelete: mayWrite,
  };
}

/** DNS ignores case and empty labels, so other spellings of a key answer for the same name. */
function asDnsKey(key: string): string {
  return key.startsWith("/skydns/") ? key.toLowerCase().replaceAll(/\/{2,}/g, "/") : key;
}

/** The discovery keys that the daemons manage; undefined while that is unknown. */
function clusterNames({ view, models, domain }: PolicyContext): KeyRange[] | undefined {
  const units = view()?.units;
  if (units === undefined) return undefined;
  const services = new Set(["machines"]);
  for (const [name, { value }] of units) {
    const service = models.get(name, value).model?.flotilla.service;
    if (service !== undefined) services.add(service);
  }
  return [...services].flatMap((service) => {
    const range = folderRange(servicePrefix(service, domain));
    return [range, keyRange(range.from.slice(0, -1))];
  });
}
