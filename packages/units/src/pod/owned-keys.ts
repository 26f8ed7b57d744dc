/** The keys for resources that a pod's containers share. They move from [Container] to [Pod]. */
export const SHARED_KEYS = [
  "AddHost",
  "DNS",
  "DNSOption",
  "DNSSearch",
  "HostName",
  "IP",
  "Network",
  "NetworkAlias",
  "NetworkLink",
  "PublishPort",
  "ShmSize",
  "UserNS",
] as const;

/** Whether a key of a container sets something that a pod's containers share. */
export function isSharedKey(section: string, key: string): boolean {
  return section === "Container" && SHARED_KEYS.some((shared) => shared === key);
}

/** Whether a key chooses the machine. Resource requests do not: a pod adds up its containers'. */
export function isPlacementKey(section: string, key: string): boolean {
  if (section === "X-Fleet") return !/^(?:CPU|Memory|Tasks)$/.test(key);
  return section === "X-Flotilla" && /^(?:Machine|Sticky|Priority|Affinity|Spread)$/.test(key);
}

/**
 * Whether a container with `Pod=` must leave a key to its pod. In the pod's file, such a key
 * of [Container] goes into [Pod], and the others keep their section.
 *
 * @example
 * ```ts
 * isPodOwnedKey("Container", "PublishPort"); // true
 * isPodOwnedKey("Container", "Image"); // false
 * ```
 */
export function isPodOwnedKey(section: string, key: string): boolean {
  return isSharedKey(section, key) || isPlacementKey(section, key);
}
