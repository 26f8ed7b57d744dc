import { run } from "../run.js";

const SCRIPT = `mount --bind "$0" /var/log
for path in /run /dev/shm /sys/fs/cgroup /var/cache /var/lib /etc/systemd; do
  [ ! -d $path ] || mount -t tmpfs tmpfs $path
done
exec "$@"`;

/** Runs a command that sees none of this host's logs, services, cgroups and runtime files. */
export function runIsolated(home: string, logs: string, command: readonly string[]) {
  const env = { HOME: home, XDG_CONFIG_HOME: home, XDG_CACHE_HOME: home };
  return run("unshare", ["--mount", "--net", "sh", "-ec", SCRIPT, logs, ...command], { env });
}
