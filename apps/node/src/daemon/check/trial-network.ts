import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { HostNetwork, type HostState } from "@flotilla/network";
import { commandRunner } from "@flotilla/network/internal";

const CONTAINER = { address: "172.27.0.2", networks: ["check"] };
const STATE: HostState = {
  range: "172.27.0.0/16",
  subnet: "172.27.0.0/24",
  endpoint: "127.0.0.1",
  backend: "vxlan",
  peers: [],
  containers: [CONTAINER],
  services: [],
  protectedPorts: [],
  protectedEndpoints: [],
};

const KEEP_OPEN = `mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && ip link set lo up && echo && exec cat`;

/** A container's network namespace, connected to a gateway. */
export interface TrialNetwork extends Disposable {
  readonly namespacePath: string;
  readonly address: string;
  readonly gateway: string;
}

/**
 * Sets up links and firewall rules as the daemon does, but in temporary namespaces. So it leaves
 * nothing behind, and does not disturb a running daemon.
 */
export async function createTrialNetwork(): Promise<TrialNetwork> {
  const holder = spawn("unshare", ["--net", "--mount", "sh", "-c", KEEP_OPEN]);
  const release = (): void => void holder.stdin.destroy();
  try {
    const [ready] = await Promise.race([
      once(holder.stdout, "data"),
      text(holder.stderr).then(Array.of),
    ]);
    if (typeof ready === "string") throw new Error(ready.trim() || "cannot run unshare");
    const run = commandRunner(["nsenter", `--target=${holder.pid}`, "--net", "--mount"]);
    const host = new HostNetwork({ id: "check", run });
    await host.apply(STATE);
    const path = await host.connect(CONTAINER, { delegate: true });
    return {
      namespacePath: `/proc/${holder.pid}/root${path}`,
      address: CONTAINER.address,
      gateway: "172.27.0.1",
      [Symbol.dispose]: release,
    };
  } catch (error) {
    release();
    throw error;
  }
}
