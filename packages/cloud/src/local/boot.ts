import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";

/*
 * A server is three nested shells. Values reach them as variables and arguments, never as syntax.
 * Their standard input is the server's FIFO: the server runs while that has a reader, and a line
 * powers it off. So no process ID is stored, and none can be stale after a reboot of the host.
 */

/** Runs on the host, and removes the bridge with its last server. */
const HOST = `exec 3</proc/self/ns/net
unshare --net --uts sh -ec "$GUEST" guest "$@"
flock "$LOCK" sh -c '
  ip link delete "$PORT"
  [ -n "$(ip -o link show master "$BRIDGE")" ] || ip link delete "$BRIDGE"' 2>/dev/null`;

/** Runs in the server's network. Fixed MAC addresses keep ARP caches valid when an address is reused. */
const GUEST = `nsenter --net=/proc/self/fd/3 flock "$LOCK" sh -ec '
  ip link show "$BRIDGE" >/dev/null 2>&1 || ip link add "$BRIDGE" address "$MAC:01" type bridge
  ip address replace "$NETWORK.1/24" dev "$BRIDGE"
  ip link set "$BRIDGE" up
  ip link add "$PORT" type veth peer name eth0 address "$MAC:$(printf %02x "$NUMBER")" netns "$1"
  ip link set "$PORT" master "$BRIDGE" up' plug $$
exec 3<&-
ip link set lo up
ip address add "$NETWORK.$NUMBER/24" dev eth0
ip link set eth0 up
ip route add default via "$NETWORK.1"
printf %s "$NAME" >/proc/sys/kernel/hostname
exec unshare --pid --fork --kill-child --mount-proc sh -ec "$INIT" init "$@"`;

/** The server's process 1. The kernel kills the others when it exits. Status 78 means locked out. */
const INIT = `mount -t tmpfs -o mode=755 run /run
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
# A container with a user namespace can mount /proc only if one is fully visible.
mkdir /run/proc && mount -t proc proc /run/proc
[ $# = 0 ] || for attempt in $(seq 20); do
  env -i PATH="$PATH" HOME="$PWD" "$@" <join-token && break || [ $? != 78 ] || break
  sleep 3
done &
head -n 1 >/dev/null
exit`;

/** The argument of {@link powerOn}. */
export interface Boot {
  /** The server's directory. */
  readonly path: string;
  readonly name: string;
  /** The last part of its address. */
  readonly number: number;
  readonly network: string;
  readonly bridge: string;
  /** A file that serializes changes of the bridge. */
  readonly lock: string;
  /** Runs on the server with the file `join-token` as its input. It may be empty. */
  readonly command: readonly string[];
  readonly commandPrefix: readonly string[];
  readonly searchPath: string;
}

/** Starts a server whose FIFO exists. It does not depend on this process. */
export async function powerOn(boot: Boot): Promise<void> {
  const { path, name, number, network, bridge, lock, command, commandPrefix, searchPath } = boot;
  const [program = "", ...args] = [...commandPrefix, "sh", "-c", HOST, name, ...command];
  const mac = network.split(".").map((part) => Number(part).toString(16).padStart(2, "0"));
  const log = await open(join(path, "console.log"), "a");
  const power = await open(join(path, "power"), "r+");
  try {
    const child = spawn(program, args, {
      cwd: path,
      detached: true,
      stdio: [power.fd, log.fd, log.fd],
      env: {
        PATH: searchPath,
        GUEST,
        INIT,
        NAME: name,
        NUMBER: String(number),
        NETWORK: network,
        MAC: `02:f1:${mac.join(":")}`,
        BRIDGE: bridge,
        PORT: `${bridge}-${number}`,
        LOCK: lock,
      },
    });
    child.unref();
    await once(child, "spawn");
  } finally {
    await Promise.all([log.close(), power.close()]);
  }
}

/** Returns whether the server runs. With `powerOff`, it also tells it to stop. */
export async function isPowered(path: string, powerOff = false): Promise<boolean> {
  try {
    const power = await open(join(path, "power"), constants.O_WRONLY | constants.O_NONBLOCK);
    await (powerOff ? power.write("\n") : Promise.resolve()).finally(() => power.close());
    return true;
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (["ENXIO", "ENOENT", "EPIPE"].includes(code)) return false;
    throw error;
  }
}
