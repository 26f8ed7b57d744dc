import { attachmentOf } from "@flotilla/units/internal";
import type { AheadHook } from "../../agent/stops/prepare-ahead.js";
import type { FeatureContext } from "../feature.js";
import { checkPortsAhead } from "./host-ports.js";
import type { MachineNetwork } from "./machine-network.js";
import { hidesPorts } from "./reservations.js";

/** Finds a host port that is taken before a unit's old run stops. */
export function portsAheadHook(
  network: Pick<MachineNetwork, "local">,
  { view, machineId }: Pick<FeatureContext, "view" | "machineId">,
): AheadHook {
  return {
    async prepare({ name, model }) {
      const { networks = [], publishedPorts = [] } = attachmentOf(model) ?? {};
      if (networks.length === 0 || publishedPorts.length === 0) return;

      // An old run in the host's network may be the very process that has the port.
      // One whose networks publish nothing does not need it.
      const local = network.local();
      const runsHere = view.states.get(name)?.has(machineId) === true;
      const own = local.find(({ unit }) => unit === name);
      if (own === undefined ? runsHere : hidesPorts(own.networks)) return;

      const ofContainers = local.flatMap(({ ports }) => ports);
      await checkPortsAhead(publishedPorts, ofContainers);
    },
  };
}
