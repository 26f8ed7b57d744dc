const SUFFIX = ".container";

/**
 * Returns the name of the service that a `.container` file defines. Other names are returned unchanged.
 *
 * @example
 * ```ts
 * serviceNameOf("web@1.container"); // "web@1.service"
 * ```
 */
export function serviceNameOf(name: string): string {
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
