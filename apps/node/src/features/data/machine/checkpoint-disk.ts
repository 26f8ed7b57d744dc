import type { LocalVolumes } from "../../volumes/index.js";
import { DiskLayout } from "./disk/layout.js";
import { DiskParts } from "./disk/parts.js";
import { DiskSpace } from "./disk/space.js";
import { DiskTargets } from "./disk/targets.js";

/**
 * The data of attempts on this machine's disk.
 *
 * A part's `id` names the volume copy with its live files, and a host path has none. Its `path` is set only
 * if those files are outside the directories that Flotilla manages.
 *
 * The parameter `id` is the ID of the attempt's record. No method pauses a unit: that is the caller's job.
 */
export class CheckpointDisk {
  readonly space: DiskSpace;
  readonly parts: DiskParts;
  readonly targets: DiskTargets;

  /** `listReady` returns the IDs of the committed checkpoints, newest first. */
  constructor(local: LocalVolumes, dataDirectory: string, listReady: () => readonly string[]) {
    const layout = new DiskLayout(local, dataDirectory);
    this.parts = new DiskParts(local, layout, listReady);
    this.space = new DiskSpace(local, layout, this.parts);
    this.targets = new DiskTargets(local, layout);
  }
}
