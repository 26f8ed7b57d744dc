/** The settings of a container that decide whether it can have a user namespace. */
export interface Privileges {
  /** Names with or without `CAP_`, in any case. */
  readonly addedCapabilities: readonly string[];
  readonly droppedCapabilities: readonly string[];
  readonly hasHostNetwork: boolean;
  readonly hasHostPids: boolean;
}

/** The setting that has no effect in a user namespace. */
export type HostUsersNeed =
  { readonly kind: "capability"; readonly name: string } | { readonly kind: "network" | "pids" };

/**
 * The capabilities that do their usual job in a user namespace. For all others, the kernel asks for
 * the capability in the host's (user_namespaces(7)). Without that, it turns audit messages away in a
 * manner that programs accept.
 */
const NAMESPACED: ReadonlySet<string> = new Set([
  "AUDIT_WRITE",
  "CHOWN",
  "DAC_OVERRIDE",
  "FOWNER",
  "FSETID",
  "IPC_OWNER",
  "KILL",
  "NET_BIND_SERVICE",
  "NET_BROADCAST",
  "SETFCAP",
  "SETGID",
  "SETPCAP",
  "SETUID",
  "SYS_CHROOT",
  "SYS_PTRACE",
]);

/**
 * Returns the reason why a container works as it does in Docker only in the host's user namespace,
 * or undefined.
 *
 * @example
 * ```ts
 * const none = { droppedCapabilities: [], hasHostNetwork: false, hasHostPids: false };
 * hostUsersNeed({ ...none, addedCapabilities: ["IPC_LOCK"] }); // { kind: "capability", name: "IPC_LOCK" }
 * ```
 */
export function hostUsersNeed(privileges: Privileges): HostUsersNeed | undefined {
  const bare = (name: string): string => name.toUpperCase().replace(/^CAP_/, "");
  const name = privileges.addedCapabilities.map(bare).find((one) => !NAMESPACED.has(one));
  if (name !== undefined) return { kind: "capability", name };
  if (privileges.hasHostPids) return { kind: "pids" };
  const dropped = privileges.droppedCapabilities.map(bare);
  const hasRawSockets = !dropped.includes("NET_RAW") && !dropped.includes("ALL");
  return privileges.hasHostNetwork && hasRawSockets ? { kind: "network" } : undefined;
}
