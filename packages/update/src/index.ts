export { UpdateError, type UpdateErrorCode } from "./errors.js";
export { createSigningKey, type PublicKey, parsePublicKey } from "./releases/keys.js";
export {
  checkRelease,
  compareVersions,
  type Manifest,
  ociArchitecture,
  type Release,
  type Target,
} from "./releases/release.js";
export {
  type OpenRelease,
  openRelease,
  type WriteReleaseOptions,
  writeRelease,
} from "./releases/release-file.js";
export { type FormatSupport, usableFormat } from "./rollout/format.js";
export * from "./rollout/policy.js";
export { type MaintenanceWindow, parseWindow, untilWindow } from "./rollout/window.js";
export {
  DirectorySlots,
  type DirectorySlotsOptions,
  INSTALLED,
  installLauncher,
} from "./slots/directory-slots.js";
export type { SlotRelease, SlotStatus, Slots, TrialLimits } from "./slots/slots.js";
