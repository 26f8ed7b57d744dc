import { probeThrough } from "../api/host-probes.js";
import { FailureDetector } from "../engine/failover/failure-detector.js";
import type { FeatureContext } from "../features/feature.js";
import { probeHost } from "../probe-host.js";

/** Starts the failure detector, if this machine has a member of the store. */
export function detectFailures(context: FeatureContext): FailureDetector | undefined {
  const { member, store, keys, view, models, peers, machineId, log } = context;
  const { leaseSilentMs } = member;
  if (leaseSilentMs === undefined) return undefined;
  return new FailureDetector({
    store,
    keys,
    view,
    models,
    machineId,
    leaseSilentMs,
    probe: probeHost,
    probeThrough: (witness, machine, signal) => probeThrough(peers, witness, machine, signal),
    log: log.child({ part: "failure detector" }),
  });
}
