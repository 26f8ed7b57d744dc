/** Options of `HostNetwork.connect`. */
export interface ConnectOptions {
  /**
   * Lets a new user namespace without ID mappings own the network namespace. A container runtime
   * maps and joins it, so that the container can open raw sockets. The host's user namespace stays
   * the owner if the kernel refuses a new one, or hides one of `sysctls` from it.
   */
  readonly delegate?: boolean | undefined;
  /** The names of the kernel parameters that the container sets. */
  readonly sysctls?: readonly string[] | undefined;
}

/** Linux 6.1 hides it from user namespaces. Servers that cannot read it use a short backlog. */
const ALWAYS_NEEDED = "net.core.somaxconn";

/** Returns the shell lines that create a named network namespace. */
export function createNamespace(
  name: string,
  { delegate, sysctls = [] }: ConnectOptions,
): string[] {
  if (!delegate) return [`ip netns add ${name}`];
  const checks = [ALWAYS_NEEDED, ...sysctls]
    .filter((sysctl) => /^net(?:\.[\w-]+)+$/.test(sysctl))
    // The namespace has no eth0 yet.
    .map((sysctl) => `test -e /proc/sys/${sysctl.replace(".eth0.", ".lo.").replaceAll(".", "/")}`);
  const script = [...checks, "echo $$", "exec sleep 30"].join(" && ");
  return [
    `pid=$({ unshare --user --net sh -c '${script}' 2>/dev/null & } | head -n 1)`,
    `if [ -z "$pid" ]; then ip netns add ${name}; else`,
    `  ip netns attach ${name} "$pid" || { kill "$pid"; exit 1; }`,
    '  kill "$pid"',
    "fi",
  ];
}
