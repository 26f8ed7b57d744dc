/** The canonical name of Docker Hub, the registry of names that have none. */
export const DOCKER_HUB = "docker.io";

/** The start of a reference to an App Container image, such as `aci://example.com/app:1.0`. */
export const ACI_SCHEME = "aci://";

/** The names of App Container images and of their labels. */
export const AC_IDENTIFIER: RegExp = /^[a-z0-9]+(?:[-._~/][a-z0-9]+)*$/;

/** A parsed and normalised image reference, such as `docker.io/library/nginx:1.27`. */
export interface ImageReference {
  /** Registry host with an optional port, in lower case. Docker Hub is `docker.io`. */
  readonly registry: string;
  /** Path inside the registry, such as `library/nginx`. */
  readonly repository: string;
  /** `latest` if the text has neither a tag nor a digest. */
  readonly tag?: string;
  /** A digest such as `sha256:…`. It takes precedence over the tag. */
  readonly digest?: string;
  /** Set for an ACI. `registry` is the first part of its name, and `repository` may be empty. */
  readonly scheme?: "aci";
  /** The port at which to discover an ACI. It is not part of the canonical form. */
  readonly port?: number;
}

const PATH_COMPONENT = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*$/;
const HOST_LABEL = "[a-z0-9](?:[a-z0-9-]*[a-z0-9])?";
const REGISTRY = new RegExp(
  `^(?:${HOST_LABEL}(?:\\.${HOST_LABEL})*|\\[[0-9a-f:]+\\])(?::\\d{1,5})?$`,
);
const TAG = /^\w[\w.-]{0,127}$/;
const DIGEST = /^(?:sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/;
const DIGEST_PROBLEM = "the digest must be sha256: followed by 64 lower-case hexadecimal digits";
const HUB_ALIASES = new Set(["index.docker.io", "registry-1.docker.io", "registry.hub.docker.com"]);
const NAME_LENGTH_MAX = 255;

/**
 * Normalises a registry host: lower case, with Docker Hub's aliases mapped to `docker.io`.
 * Returns undefined if the text is not `HOST[:PORT]`.
 */
export function normalizeRegistry(text: string): string | undefined {
  const host = text.toLowerCase();
  if (host.length > NAME_LENGTH_MAX || !REGISTRY.test(host) || !URL.canParse(`https://${host}`)) {
    return undefined;
  }
  return HUB_ALIASES.has(host) ? DOCKER_HUB : host;
}

function readAci(text: string): ImageReference | string {
  const form = /^([^/:@]+)(?::(\d{1,5})(?=\/))?(?:\/([^:@]+))?(?::([^@]+))?(?:@(.+))?$/;
  const [, registry = "", port, repository = "", version, digest] = form.exec(text) ?? [];
  const name = repositoryName({ registry, repository });
  if (name.length > NAME_LENGTH_MAX || !AC_IDENTIFIER.test(name)) {
    return 'write aci://NAME[:VERSION]; a name has up to 255 lower-case letters and digits, separated by "/", ".", "_", "~" or "-"';
  }
  if (port !== undefined && !(Number(port) > 0 && Number(port) < 65_536)) {
    return "the port must be from 1 to 65535";
  }
  if (version !== undefined && !/^\w[\w.+~-]{0,127}$/.test(version)) {
    return 'a version has 1 to 128 letters, digits, "_", ".", "+", "~" or "-"';
  }
  if (digest !== undefined && !DIGEST.test(digest)) return DIGEST_PROBLEM;
  const tag = version ?? (digest === undefined ? "latest" : undefined);
  return {
    scheme: "aci",
    registry,
    repository,
    ...(port !== undefined && { port: Number(port) }),
    ...(tag !== undefined && { tag }),
    ...(digest !== undefined && { digest }),
  };
}

/** Parses a reference, or returns a sentence that explains why it is invalid. */
function read(text: string): ImageReference | string {
  if (text === "") return "the name is empty";
  if (text.startsWith(ACI_SCHEME)) return readAci(text.slice(ACI_SCHEME.length));
  if (text.includes("://")) return "a reference has no scheme; write REGISTRY/NAME[:TAG]";
  if (/^[0-9a-f]{64}$/.test(text)) return "64 hexadecimal digits are an image ID, not a name";

  const at = text.indexOf("@");
  const digest = at < 0 ? undefined : text.slice(at + 1);
  if (digest !== undefined && !DIGEST.test(digest)) return DIGEST_PROBLEM;
  let name = at < 0 ? text : text.slice(0, at);
  let tag = digest === undefined ? "latest" : undefined;
  const colon = name.lastIndexOf(":");
  if (colon > name.lastIndexOf("/")) {
    tag = name.slice(colon + 1);
    name = name.slice(0, colon);
    if (!TAG.test(tag)) {
      return 'a tag has 1 to 128 letters, digits, "_", "." or "-" and does not start with "." or "-"';
    }
  }
  if (name.length > NAME_LENGTH_MAX) return `the name is longer than ${NAME_LENGTH_MAX} characters`;

  const components = name.split("/");
  const first = components[0]!;
  const hasRegistry = components.length > 1 && (/[.:A-Z]/.test(first) || first === "localhost");
  const registry = hasRegistry ? normalizeRegistry(components.shift()!) : DOCKER_HUB;
  if (registry === undefined) return "the registry must be HOST or HOST:PORT";
  for (const component of components) {
    if (PATH_COMPONENT.test(component)) continue;
    return PATH_COMPONENT.test(component.toLowerCase())
      ? "the repository name must be lower case"
      : 'a repository name has lower-case letters and digits, separated by "/", ".", "_" or "-"';
  }
  if (registry === DOCKER_HUB && components.length === 1) components.unshift("library");
  return {
    registry,
    repository: components.join("/"),
    ...(tag === undefined ? {} : { tag }),
    ...(digest === undefined ? {} : { digest }),
  };
}

/**
 * Parses `[REGISTRY/]NAME[:TAG][@DIGEST]` by Docker's rules, or `aci://NAME[:VERSION]`. Returns
 * undefined if it is invalid; {@link referenceProblem} gives the reason.
 *
 * @example
 * ```ts
 * tryParseReference("nginx"); // { registry: "docker.io", repository: "library/nginx", tag: "latest" }
 * ```
 */
export function tryParseReference(text: string): ImageReference | undefined {
  const result = read(text);
  return typeof result === "string" ? undefined : result;
}

/** Explains why the text is not a valid image reference. Returns undefined if it is valid. */
export function referenceProblem(text: string): string | undefined {
  const result = read(text);
  if (typeof result !== "string") return undefined;
  return `invalid image reference ${JSON.stringify(text.slice(0, 400))}: ${result}`;
}

/** Returns the name without scheme, tag and digest, such as `docker.io/library/nginx`. */
export function repositoryName({ registry, repository }: ImageReference): string {
  return repository === "" ? registry : `${registry}/${repository}`;
}

/** True if an ACI's name starts with a domain, or if the user gave a port to discover it at. */
export function isDiscoverable(name: string, port: number | undefined): boolean {
  return port !== undefined || /^[^/]*\./.test(name);
}

/** Formats the canonical form, such as `docker.io/library/nginx:latest`. */
export function formatReference(reference: ImageReference): string {
  const tag = reference.tag === undefined ? "" : `:${reference.tag}`;
  const digest = reference.digest === undefined ? "" : `@${reference.digest}`;
  return `${reference.scheme ? ACI_SCHEME : ""}${repositoryName(reference)}${tag}${digest}`;
}

/** Formats the shortest form that parses to the same reference, such as `nginx:latest`. */
export function familiarReference(reference: ImageReference): string {
  const canonical = formatReference(reference);
  if (reference.scheme || reference.registry !== DOCKER_HUB) return canonical;
  const short = canonical.slice(DOCKER_HUB.length + 1);
  for (const candidate of [short.replace(/^library\//, ""), short]) {
    const parsed = tryParseReference(candidate);
    if (parsed?.registry === DOCKER_HUB && parsed.repository === reference.repository) {
      return candidate;
    }
  }
  return canonical;
}
