import type { CgroupLayout } from "../cgroup/layout.js";
import type { RuntimeCommands } from "../oci/commands.js";
import type { OciRuntime } from "../oci/detect.js";
import type { IdRanges } from "./id-ranges.js";
import type { MemoryDirectory } from "./memory-directory.js";

/** What all image containers of a runtime share. */
export interface ImageHost {
  readonly runtime: OciRuntime;
  readonly commands: RuntimeCommands;
  readonly perl: string;
  /** The path of `helper/container.pl`. */
  readonly script: string;
  readonly bundles: MemoryDirectory;
  readonly ids: IdRanges;
  readonly layout: CgroupLayout;
}
