/** Returns the wildcard whose routes match a host name. It replaces only the first label. */
export function wildcardOf(host: string): string {
  return host.replace(/^[^.]+/, "*");
}
