import type { PostRelocation } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";

/** A local path in the plan of `up`. */
export interface PlannedBind extends BindPlan {
  /** Its volume is created, relocated, or linked to another path. */
  readonly isNew: boolean;
  /** Its containers get the path of this computer, which adds no restriction to their placement. */
  readonly isAsInDocker?: boolean;
  /** The cluster fills its volume from the project that this one is a copy of. */
  readonly isCopied?: boolean;
  /** The name of the machine that has its volume, if that is known. */
  readonly machine?: string | undefined;
  /** The name of the machine that mounts the path through an override of 0.5.0. */
  readonly mountedOn?: string;
  /** The path on that machine that backs the volume. */
  readonly linkedPath?: string | undefined;
  /** The ID of that machine, if the link has yet to be made. */
  readonly linksOn?: string | undefined;
  /** The deployed units that mount its volume, if that is linked again because its path is gone. */
  readonly relinkedUnits?: readonly string[];
  /** The move of its data that follows from a change of `x-flotilla.binds`. */
  readonly relocation?: PostRelocation;
}
