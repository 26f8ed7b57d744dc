const SUFFIX = ".container";

/**
 * Returns the name of the service that a `.container` or `.pod` file defines. Other names are returned unchanged.
 *
 * @example
 * ```ts
 * serviceNameOf("web@1.container"); // "web@1.service"
 * serviceNameOf("web@1.pod"); // "web-pod@1.service"
 * ```
 */
export function serviceNameOf(name: string): string {
  if (name.endsWith(".pod")) return name.replace(/^([^@]+)(@.*)?\.pod$/, "$1-pod$2.service");
  return name.endsWith(SUFFIX) ? `${name.slice(0, -SUFFIX.length)}.service` : name;
}

/**
 * Returns the name of the `.container` file that would define a service, or undefined for other unit types.
 *
 * @example
 * ```ts
 * containerNameOf("web@.service"); // "web@.container"
 * ```
 */
export function containerNameOf(name: string): string | undefined {
  return name.endsWith(".service") ? `${name.slice(0, -".service".length)}${SUFFIX}` : undefined;
}

/**
 * Returns the name of the `.pod` file that would define a service, or undefined if none would.
 *
 * @example
 * ```ts
 * podNameOf("web-pod@1.service"); // "web@1.pod"
 * ```
 */
export function podNameOf(name: string): string | undefined {
  const [, prefix, instance = ""] = /^([^@]+)-pod(@.*)?\.service$/.exec(name) ?? [];
  return prefix && `${prefix}${instance}.pod`;
}
