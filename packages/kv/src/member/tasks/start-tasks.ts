import type { TlsOptions } from "@flotilla/raft/node";
import type { Backend } from "../../server/backend.js";
import type { Services } from "../../server/services/services.js";
import type { MemberSettings } from "../options.js";
import { AutoCompaction } from "./auto-compaction.js";
import { AutoPromotion } from "./auto-promotion.js";
import type { BackgroundTask } from "./background-task.js";
import { CorruptionCheck } from "./corruption-check.js";
import { Expiry } from "./expiry.js";
import { LeaseCheckpoints } from "./lease-checkpoints.js";
import { SpaceCheck } from "./space-check.js";

/** Starts the background tasks that the settings enable. */
export function startTasks(
  backend: Backend,
  services: Services,
  peerTls: (() => TlsOptions) | null,
  settings: MemberSettings,
): readonly BackgroundTask[] {
  const { historyKept, leaseCheckpointMs, autoPromoteLearners, corruptCheckMs } = settings;
  const keepsAll = Object.values(historyKept).every((limit) => limit === null);
  return [
    new Expiry(backend),
    new SpaceCheck(backend),
    ...(keepsAll ? [] : [new AutoCompaction(backend, historyKept)]),
    ...(leaseCheckpointMs > 0 ? [new LeaseCheckpoints(backend, leaseCheckpointMs)] : []),
    ...(autoPromoteLearners ? [new AutoPromotion(backend, services.cluster)] : []),
    ...(corruptCheckMs > 0 ? [new CorruptionCheck(backend, peerTls, corruptCheckMs)] : []),
  ];
}
