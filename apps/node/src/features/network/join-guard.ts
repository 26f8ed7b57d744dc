import { NodeError } from "../../errors.js";
import type { JoiningMachine } from "../membership/index.js";
import {
  CHOOSE_VXLAN,
  chooseTunnel,
  INSTALL_WIREGUARD,
  type Tunnel,
  type TunnelMachine,
} from "./tunnel-choice.js";

/** Throws if a new machine could not encrypt its traffic with all others, and no admin has chosen VXLAN. */
export function checkJoinEncrypts(
  current: Tunnel | undefined,
  machines: readonly TunnelMachine[],
  { id, name, role, tunnel }: JoiningMachine,
): void {
  if (tunnel === undefined) return;
  const joiner: TunnelMachine = {
    id,
    name,
    isManager: role === "manager",
    option: tunnel.option,
    hasNetwork: true,
    wireguard: tunnel.wireguard,
    isConnected: false,
  };
  const all = [...machines, joiner];
  const next = chooseTunnel(current, all);
  if (next.vxlanChosenBy !== undefined) return;

  const refusal = (reason: string, hint: string): NodeError =>
    new NodeError("membership-conflict", `cannot add ${name}: ${reason}`, { hint });
  if (joiner.option === "vxlan") {
    const hint = joiner.isManager ? "" : `; or, ${CHOOSE_VXLAN}`;
    throw refusal(
      "it asks for VXLAN, but the cluster requires encryption",
      `leave out --network-backend${hint}`,
    );
  }

  const networked = all.filter(({ hasNetwork }) => hasNetwork);
  if (networked.length === 1) return;
  const lacking = networked.filter(({ wireguard }) => wireguard === undefined);
  if (lacking.length > 0) {
    const names = lacking.map((machine) => machine.name).join(", ");
    const restart = lacking.some((machine) => machine !== joiner) ? ", restart flotillad" : "";
    throw refusal(
      `traffic between machines must be encrypted, but WireGuard is missing on ${names}`,
      `on ${names}, ${INSTALL_WIREGUARD}${restart}, and repeat the command; or, ${CHOOSE_VXLAN}`,
    );
  }
  if (next.backend === "vxlan") {
    throw refusal(
      "the cluster's traffic is unencrypted, and no admin has chosen that",
      "repeat a manager's set-up with --network-backend=wireguard or vxlan, and restart its flotillad",
    );
  }
}
