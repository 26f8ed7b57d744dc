import { waitFor } from "@flotilla/test-support";
import { BUSYBOX, type NetworkCluster, type NetworkMachine } from "./cluster.js";

/** Answers each connection to port 80 with the host name, and port 7 with its own input. */
const SERVER = "hostname > /tmp/index.html; httpd -h /tmp; exec nc -ll -p 7 -e cat";

/** Starts a container on a machine, without waiting. `lines` go into [Container]. */
export async function launch(
  cluster: NetworkCluster,
  name: string,
  machine: NetworkMachine,
  ...lines: string[]
): Promise<void> {
  const content = [
    "[Container]",
    `Image=${BUSYBOX}`,
    `Exec=sh -c "mkdir -p /tmp; ${SERVER}"`,
    "StopSignal=KILL",
    ...lines,
    "[X-Fleet]",
    `MachineID=${machine.id}`,
  ].join("\n");
  await cluster.api.put(`${name}.service`, { content, desired: "launched" });
}

/** Runs a command in a container's network namespace, and returns its output or `failed: …`. */
export async function runIn(
  machine: NetworkMachine,
  address: string,
  ...command: string[]
): Promise<string> {
  const { code, stdout, stderr } = await machine.exec(...enterOf(machine, address), ...command);
  return code === 0 ? stdout.trim() : `failed: ${stderr.trim()}`;
}

/** On the machine, this prefix runs a command in a container's network namespace. */
export function enterOf(machine: NetworkMachine, address: string): string[] {
  const name = `${machine.id.slice(0, 12)}-flotillav${address.split(".")[3]}`;
  return ["nsenter", `--net=/run/netns/${name}`];
}

/** Waits until a unit is attached and healthy, and returns its attachment. */
export function attachmentOf(machine: NetworkMachine, name: string) {
  return waitFor(`${name} to be attached`, async () => {
    const { attachments } = await machine.api.network();
    return attachments.find(({ unit, healthy }) => unit === `${name}.service` && healthy);
  });
}
