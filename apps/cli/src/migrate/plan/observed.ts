import type { DockerContainer, ProcessConfig } from "../docker/types.js";

/** A container, and the defaults of the image that it runs. */
export interface Observed {
  readonly container: DockerContainer;
  readonly image: ProcessConfig;
  /** Docker cannot read the image. `image` then has the container's own settings, any of which may be a default. */
  readonly lacksImage?: boolean;
  /** The kernel lacks the memory controller, as on Raspberry Pi OS, so Docker discards such limits. */
  readonly dropsMemoryLimits?: boolean;
  /** The secrets and configs that Compose has copied into the container, by path. */
  readonly copiedFiles?: Readonly<Record<string, string>>;
  /** The ports whose address neither it nor a file states, each as `PORT on ADDRESS`. */
  readonly limitedPorts?: readonly string[];
}

/** Sorts the containers that run before the others, and then the newest first. */
export function byRank(
  { container: a }: Pick<Observed, "container">,
  { container: b }: Pick<Observed, "container">,
): number {
  return Number(b.State.Running) - Number(a.State.Running) || b.Created.localeCompare(a.Created);
}
