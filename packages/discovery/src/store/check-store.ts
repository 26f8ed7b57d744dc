import { DiscoveryError } from "../errors.js";
import type { KeyValue } from "../key-value.js";

const METHODS = ["range", "put", "watch", "leaseGrant"] as const;

/**
 * Throws "invalid-argument" if the argument is not a store. Otherwise the mistake would look like
 * an endless outage.
 */
export function checkStore(store: KeyValue): void {
  const missing = METHODS.find((method) => typeof store?.[method] !== "function");
  if (missing === undefined) return;
  const what = `The store argument has no ${missing}() method`;
  const hint = "pass an etcd client, or the `local` client of an in-process store";
  throw new DiscoveryError("invalid-argument", `${what}: ${hint}.`);
}
