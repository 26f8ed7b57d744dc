import { dirname, relative } from "node:path";
import { isWithin } from "@flotilla/internal";
import type { Step } from "../oci/steps.js";

/** No redirects, metadata-only copies or index: the upper directory is a plain layer. */
const OVERLAY_OPTIONS = "index=off,metacopy=off,redirect_dir=nofollow";

/** The directories of one overlay mount. */
export interface Overlay {
  /** Topmost first. */
  readonly lower: readonly string[];
  readonly upper: string;
  readonly work: string;
  readonly isMapped: boolean;
  /** Otherwise it is `volatile`, which avoids a sync of the underlying file system at unmount. */
  readonly isDurable: boolean;
}

/**
 * Mounts an overlay at `root` in the staging directory. The options name only short relative
 * paths, because they are limited to one page and give meaning to commas and colons.
 */
export function overlaySteps({ lower, upper, work, isMapped, isDurable }: Overlay): Step[] {
  // The upper and work directories must be on one mount.
  const base = commonAncestor(upper, work);
  const mount = (source: string, target: string): Step =>
    isMapped ? ["bind", source, target, "m"] : ["link", source, target];
  const options = isDurable ? OVERLAY_OPTIONS : `${OVERLAY_OPTIONS},volatile`;
  const names = lower.map((_, index) => `l${index}`);
  return [
    ...lower.map((layer, index) => mount(layer, `l${index}`)),
    mount(base, "base"),
    ["link", `base/${relative(base, upper)}`, "upper"],
    ["link", `base/${relative(base, work)}`, "work"],
    ["overlay", "root", `lowerdir=${names.join(":")},upperdir=upper,workdir=work,${options}`],
  ];
}

function commonAncestor(one: string, other: string): string {
  return isWithin(other, one) ? one : commonAncestor(dirname(one), other);
}
