import { parseAddress } from "../../address.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { isUnreachable } from "../../pki/manager-client.js";
import { isSameAddresses } from "../../pki/protocol.js";
import { hasAddress } from "../setup/network.js";
import { checkIn } from "./check-in.js";
import { addressesOf } from "./enrolled-config.js";
import { formerApisAfter, refuseIfOriginalAnswers } from "./original.js";

/** Throws if the machine's listeners are configured with an IP address that it no longer has. */
export async function checkOwnAddress(enrollment: Enrollment, config: Config): Promise<void> {
  const { host } = parseAddress(config["listen-api"]);
  if (await hasAddress(host)) return;
  const command = enrollment.state.role === "manager" ? "init" : "join TOKEN";
  throw new NodeError("address-in-use", `this machine does not have the address ${host}`, {
    hint: `if its address has changed, run \`flotillad ${command} --public-ip NEW\`; it keeps its identity and its data`,
  });
}

/**
 * Gives a manager the addresses of its configuration, if they have changed. The other managers record
 * them. A manager that may be the store's only voter signs its own certificate if none answers, and
 * records them once its store is up. Throws `duplicate-machine` if it is a copy whose original answers.
 */
export async function moveManager(
  enrollment: Enrollment,
  config: Config,
  machineId: string,
  signal: AbortSignal,
): Promise<void> {
  const addresses = addressesOf(config);
  const { state, authority, otherManagers } = enrollment;
  if (state.role !== "manager") return;
  const hasMoved = !isSameAddresses(state.addresses, addresses);
  // The cluster cannot tell a partitioned original from one that is down.
  const apis = [...(hasMoved ? [state.addresses.api] : []), ...(state.formerApis ?? [])];
  await refuseIfOriginalAnswers(enrollment, machineId, config.name, apis);
  if (!hasMoved) return;
  try {
    return enrollment.accept(await checkIn(enrollment, addresses, signal), addresses);
  } catch (error) {
    if (!isUnreachable(error)) throw error;
    const mayBeOnlyVoter =
      state.externalStore || otherManagers.length < 2 || config["force-new-cluster"];
    if (authority === undefined || !mayBeOnlyVoter) {
      throw new NodeError("machine-unreachable", (error as Error).message, {
        hint: "a majority of the managers must record the new address; if they are lost or have moved too, start flotillad once with --force-new-cluster",
        cause: error,
      });
    }
  }
  // The certificate comes first, so that an interrupted move is repeated.
  await enrollment.selfIssue(authority, machineId, config["certificate-lifetime"], addresses);
  const managers = [{ api: addresses.api, clientUrl: addresses.clientUrl }, ...otherManagers];
  const formerApis = formerApisAfter(enrollment, addresses.api);
  enrollment.saveState({ ...state, addresses, managers, formerApis });
}
