/**
 * The environment that tunes glibc's allocator for flotillad; see mallopt(3). glibc reads it only when a
 * process starts, so the service sets it.
 *
 * By default, glibc raises its mmap threshold whenever a larger block is freed. The store's buffers then come
 * from the heap, which fragments and does not shrink. With a fixed threshold, each returns to the system.
 */
export const ALLOCATOR_VARIABLES: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: "131072",
};

/** Removes those variables from `environment`, so that no unit or helper program inherits them. */
export function dropAllocatorVariables(environment: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(ALLOCATOR_VARIABLES)) {
    if (environment[name] === value) delete environment[name];
  }
}
