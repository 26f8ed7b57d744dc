/** One cache directory that a step wants to mount. */
export interface CacheClaim {
  readonly directory: string;
  /** `sharing=locked` or `private`: no other step may use it at the same time. */
  readonly exclusive: boolean;
}

const holders = new Set<{ readonly claims: readonly CacheClaim[] }>();
const waiters = new Set<() => void>();

function heldClaims(directory: string): CacheClaim[] {
  return [...holders].flatMap(({ claims }) =>
    claims.filter((held) => held.directory === directory),
  );
}

/** True if a running step has mounted the cache directory. */
export function isCacheMountInUse(directory: string): boolean {
  return heldClaims(directory).length > 0;
}

function conflicts({ directory, exclusive }: CacheClaim): boolean {
  return heldClaims(directory).some((held) => exclusive || held.exclusive);
}

function nextRelease(signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      waiters.delete(wake);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    waiters.add(wake);
    signal?.addEventListener("abort", wake);
  });
}

/** Runs `action` while holding all claims. They are taken at once, so steps cannot deadlock. */
export async function withCacheMounts<T>(
  claims: readonly CacheClaim[],
  signal: AbortSignal | undefined,
  action: () => Promise<T>,
): Promise<T> {
  while (claims.some(conflicts)) {
    signal?.throwIfAborted();
    await nextRelease(signal);
  }
  const holder = { claims };
  holders.add(holder);
  try {
    return await action();
  } finally {
    holders.delete(holder);
    for (const wake of [...waiters]) wake();
  }
}
