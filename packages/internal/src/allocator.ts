/**
 * The environment that tunes glibc's allocator for flotillad; see mallopt(3). glibc reads it only when a
 * process starts, so the script or service that starts Node sets it.
 *
 * By default, glibc raises its mmap threshold whenever a larger block is freed. The store's buffers then come
 * from the heap, which fragments and does not shrink. With a fixed threshold, each returns to the system.
 */
const ALLOCATOR_VARIABLES: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: "131072",
};

/**
 * Returns the lines of a release's `bin/flotillad` that set each variable unless it has a value.
 *
 * An update replaces neither the service nor the launcher, but every launcher runs that script from a slot.
 * So the variables arrive with a release, and leave with it in a rollback.
 */
export function allocatorExports(): string {
  return Object.entries(ALLOCATOR_VARIABLES)
    .map(([name, value]) => `export ${name}="\${${name}:-${value}}"\n`)
    .join("");
}

/** Returns the variables as `NAME=VALUE`, for a service that starts Node without that script. */
export function allocatorAssignments(): string[] {
  return Object.entries(ALLOCATOR_VARIABLES).map(([name, value]) => `${name}=${value}`);
}

/** Removes the variables from `environment`, so that no child inherits them. Other values stay. */
export function dropAllocatorVariables(environment: Record<string, string | undefined>): void {
  for (const [name, value] of Object.entries(ALLOCATOR_VARIABLES)) {
    if (environment[name] === value) delete environment[name];
  }
}
