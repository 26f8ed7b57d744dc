export { UpdateError, type UpdateErrorCode } from "./errors.js";
export { createSigningKey, type PublicKey } from "./releases/keys.js";
export { checkRelease, type Manifest, type Release, type Target } from "./releases/release.js";
export {
  type OpenRelease,
  openRelease,
  type WriteReleaseOptions,
  writeRelease,
} from "./releases/release-file.js";
export { type FormatSupport, usableFormat } from "./rollout/format.js";
export {
  planRollout,
  type RolloutMachine,
  type RolloutPhase,
  type RolloutPlan,
  type RolloutPolicy,
  type RolloutSituation,
  type Turn,
} from "./rollout/policy.js";
export {
  DirectorySlots,
  type DirectorySlotsOptions,
  installLauncher,
} from "./slots/directory-slots.js";
export type { SlotRelease, SlotStatus, Slots, TrialLimits } from "./slots/slots.js";
