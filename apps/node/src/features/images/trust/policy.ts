import type { TrustedKey, TrustInfo } from "@flotilla/client";
import { DOCKER_HUB, tryParseReference } from "@flotilla/image/reference";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/** The name of the one `trustSettings` record. */
export const TRUST_SETTINGS = "cluster";

/** Returns the name of a key's record. */
export function trustKeyName(key: Pick<TrustedKey, "prefix" | "fingerprint">): string {
  return `${key.prefix}/${key.fingerprint}`;
}

/** Returns the cluster's trust policy. A record that cannot be read allows nothing. */
export function policyOf(view: ClusterView): TrustInfo {
  const { records } = view;
  const keys = [...records.trustKey].map(([name, { value }]) => keyOf(name, value));
  for (const { name } of view.unreadableRecords("trustKey")) {
    keys.push(keyOf(name, { type: "unreadable", key: "", addedAt: 0 }));
  }
  const requireSignatures =
    records.trustSettings.get(TRUST_SETTINGS)?.value.requireSignatures ??
    view.isUnreadable("trustSettings", TRUST_SETTINGS);
  return { keys, requireSignatures };
}

/** Returns the keys of all prefixes that an image name is under. */
export function keysFor({ keys }: TrustInfo, image: string): TrustedKey[] {
  const reference = keys.length === 0 ? undefined : tryParseReference(image);
  if (reference === undefined) return [];
  const { registry, repository } = reference;
  const names = [`${withoutDefaultPort(registry)}/${repository}/`];
  // docker.io/nginx is also a way to write docker.io/library/nginx.
  if (registry === DOCKER_HUB) names.push(`${registry}/${repository.replace(/^library\//, "")}/`);
  return keys.filter(({ prefix }) => names.some((name) => name.startsWith(`${prefix}/`)));
}

/** Returns true if an image of this name runs only with a valid signature. */
export function needsSignature(policy: TrustInfo, image: string): boolean {
  return policy.requireSignatures || keysFor(policy, image).length > 0;
}

/** Returns one spelling for all that reach the same registry. */
export function withoutDefaultPort(registry: string): string {
  return registry.replace(/:(\d+)$/, (_, port) => (Number(port) === 443 ? "" : `:${Number(port)}`));
}

function keyOf(name: string, record: Omit<TrustedKey, "prefix" | "fingerprint">): TrustedKey {
  const at = name.lastIndexOf("/");
  const { type, key, addedAt } = record;
  return { prefix: name.slice(0, at), type, fingerprint: name.slice(at + 1), key, addedAt };
}
