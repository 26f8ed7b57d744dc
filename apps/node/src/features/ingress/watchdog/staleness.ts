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

/**
 * Returns the backends that a stale proxy may keep, or undefined if it can close because no site
 * depends on it. It gets no new ones, since the other machines have dropped it from their networks.
 */
export function remainingBackends(
  own: Folders,
  current: Folders,
  widerRoutes: Folders,
): Folders | undefined {
  // The proxy would give the requests of a protected route that it lacks to a wider route.
  const unknown = widerRoutes.entries().filter(([folder]) => !own.has(folder));
  const exposed = new Set(unknown.flatMap(([, wider]) => wider));

  const remaining = new Map<string, readonly string[]>();
  let isNeeded = false;
  for (const [folder, known] of own) {
    const addresses = exposed.has(folder) ? undefined : current.get(folder);
    const isOnlyHere = addresses?.length === 0 && known.length > 0;
    isNeeded ||= isOnlyHere;
    remaining.set(folder, isOnlyHere ? known : known.filter((one) => addresses?.includes(one)));
  }
  return isNeeded ? remaining : undefined;
}
