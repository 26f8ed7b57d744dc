import { createHash } from "node:crypto";
import { DiscoveryError } from "./errors.js";

/**
 * The root of SkyDNS's key layout, which CoreDNS's etcd plugin also reads. A key has the name's
 * labels in reverse: `a.web.flotilla.local` is `/skydns/local/flotilla/web/a`.
 */
const ROOT = "/skydns";

/** The domain used if none is specified. */
export const DEFAULT_DOMAIN = "flotilla.local";

/**
 * The second name under which DNS serves the keys of {@link DEFAULT_DOMAIN}. `.local` is reserved
 * for multicast DNS (RFC 6762), so systemd-resolved does not send it to a DNS server.
 */
export const DEFAULT_DOMAIN_ALIAS = "flotilla.internal";

const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/;
/** RFC 1035, section 2.3.4. */
const LABEL_LENGTH_MAX = 63;
const NAME_LENGTH_MAX = 253;
const HASH_LENGTH = 8;

/** `flotilla.local` → `/skydns/local/flotilla/`. */
export function domainPrefix(domain: string): string {
  return `${ROOT}/${labels(domain, "domain").reverse().join("/")}/`;
}

/**
 * Returns the key prefix of a service's endpoints. Dots in the name add levels.
 *
 * @throws DiscoveryError "invalid-argument" if it is not a valid DNS name (RFC 1035 §2.3.1)
 *
 * @example
 * ```ts
 * servicePrefix("web"); // "/skydns/local/flotilla/web/"
 * ```
 */
export function servicePrefix(service: string, domain: string = DEFAULT_DOMAIN): string {
  return `${domainPrefix(domain)}${labels(service, "service").reverse().join("/")}/`;
}

/**
 * Returns the key of one endpoint.
 *
 * @throws DiscoveryError "invalid-argument" if the service or domain is not a valid DNS name
 *
 * @example
 * ```ts
 * instanceKey("web", "a"); // "/skydns/local/flotilla/web/a"
 * ```
 */
export function instanceKey(service: string, id: string, domain: string = DEFAULT_DOMAIN): string {
  return servicePrefix(service, domain) + instanceLabel(id);
}

/**
 * Converts an endpoint ID to a DNS label. A valid label is returned unchanged. Otherwise invalid
 * characters become `-`, and a hash keeps different IDs distinct (`web@1.service` →
 * `web-1-service-8c6c2a1f`).
 *
 * @example
 * ```ts
 * const name = `${instanceLabel("web@1.service")}.web.flotilla.local`; // of this one endpoint
 * ```
 */
export function instanceLabel(id: string): string {
  if (!id) throw new DiscoveryError("invalid-argument", "An endpoint needs an id.");
  if (LABEL.test(id)) return id;
  const hash = createHash("sha256").update(id).digest("hex").slice(0, HASH_LENGTH);
  const readable = id
    .toLowerCase()
    .replace(/[^a-z0-9_]+/g, "-")
    .replace(/^-/, "")
    .slice(0, LABEL_LENGTH_MAX - HASH_LENGTH - 1);
  return `${readable}-${hash}`.replace(/^-+/, "").replace(/-{2,}/g, "-");
}

/** Validates a name and returns its labels in lower case. `what` names it in the error. */
export function labels(name: string, what: string): string[] {
  if (!name) throw new DiscoveryError("invalid-argument", `The ${what} is missing.`);
  const parts = name.toLowerCase().split(".");
  const bad = parts.find((part) => !LABEL.test(part));
  if (bad !== undefined || name.length > NAME_LENGTH_MAX) {
    const why = bad === undefined ? "it is too long" : `"${bad}" is not a DNS label`;
    throw new DiscoveryError("invalid-argument", `The ${what} "${name}" is invalid: ${why}.`);
  }
  return parts;
}
