import { NetworkError } from "../errors.js";
import { NAMESPACES } from "../names.js";
import { type InterfaceFacts, planInterfaces, UPLINK_GROUP } from "../plan/interfaces.js";
import { type Run, runScript, succeeds, withInput } from "./commands.js";

function inside(run: Run, namespace: string): Run {
  return (command, input) =>
    run(["nsenter", `--net=${NAMESPACES}/${namespace}`, ...command], input);
}

/** Gives a connected container the interfaces and addresses of its endpoints. */
export async function addEndpoints(run: Run, facts: InterfaceFacts): Promise<void> {
  const plan = planInterfaces(facts);
  if (plan.host.length > 0) {
    await runScript(run, plan.host).catch((cause: Error) => {
      const uplinks = facts.endpoints.flatMap(({ uplink }) => uplink ?? []);
      const names = uplinks.map(({ driver, parent }) => `${driver} on ${parent}`).join(", ");
      const reason = cause.message.replace(/^sh failed: /, "");
      throw new NetworkError("command-failed", `cannot create ${names}: ${reason}`, {
        hint: "check that the parent exists and is in no bridge, and that the kernel has the driver (and 8021q for a VLAN)",
        cause,
      });
    });
  }
  await runScript(inside(run, facts.namespace), [
    // An interface that comes up then announces its address, so that switches learn its new port.
    "echo 1 > /proc/sys/net/ipv4/conf/all/arp_notify",
    ...withInput("ip -batch -", plan.inside),
    ...(plan.rules.length > 0 ? withInput("nft -f -", plan.rules) : []),
  ]);
}

/** Deletes a container's macvlan and ipvlan interfaces, if it has any. */
export async function removeUplinks(run: Run, namespace: string): Promise<void> {
  await succeeds(inside(run, namespace), ["ip", "link", "delete", "group", String(UPLINK_GROUP)]);
}
