import { INGRESS_UNIT } from "@flotilla/client/internal";
import { sleep } from "@flotilla/internal";
import type { PreparationHook } from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import { isTrial } from "../../state/membership/trial.js";
import type { NetworkView } from "./attachments.js";

const CHECK_MS = 1_000;

/**
 * Makes the units whose connections the firewall cannot block wait until a trial restore ends. Without
 * `hasFirewall`, those are all that have a network.
 */
export function trialHook(view: NetworkView, hasFirewall: boolean): PreparationHook {
  function hasEgress(model: UnitModel): boolean {
    // A pod decides for its containers, and ingress connects only to the cluster's units.
    if (model.container?.pod !== undefined || model.name.name === INGRESS_UNIT) return false;
    const network = attachmentOf(model)?.network;
    if (network === undefined) return model.service !== undefined;
    return network === "host" || (network !== "none" && !hasFirewall);
  }

  return {
    name: "trial",
    applies: (model) => isTrial(view) && hasEgress(model),
    async prepare({ filesOnly, signal, progress }) {
      if (filesOnly) return undefined;
      progress("waiting for flotilla backup resume: this cluster is a trial restore");
      while (isTrial(view)) {
        await sleep(CHECK_MS, signal);
        signal.throwIfAborted();
      }
      return undefined;
    },
  };
}
