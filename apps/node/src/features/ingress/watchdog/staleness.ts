type Folders = ReadonlyMap<string, readonly string[]>;

/**
 * Tells whether a proxy with the backends `own` would fail requests that other machines serve, or
 * has a route that is gone. A route for which the cluster has no backend does not count: its
 * container may have outlived this machine's daemon, and then only this proxy serves it.
 */
export function isStale(own: Folders, current: Folders): boolean {
  if (own.keys().some((folder) => !current.has(folder))) return true;
  return current.entries().some(([folder, addresses]) => {
    if (addresses.length === 0) return false;
    const known = own.get(folder) ?? [];
    return known.length === 0 || known.some((address) => !addresses.includes(address));
  });
}
