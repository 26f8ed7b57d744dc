/** The checkpoint settings of a project. */
export interface CheckpointPolicy {
  /**
   * Takes a checkpoint in each deployment that changes an image, and keeps this many, from 1 to 10.
   * Without it, an `up` that replaces a pulled image takes a default checkpoint, which expires.
   */
  readonly keep?: number;
  /** An `up` takes no default checkpoint. */
  readonly onRequest?: boolean;
  /** The volumes and host paths to leave out. */
  readonly exclude?: readonly string[];
  /** The volumes and host paths to keep although units outside the project write to them. */
  readonly include?: readonly string[];
}

/** One volume or host path in a checkpoint. */
export interface CheckpointData {
  /** The name of a volume, or an absolute path. */
  readonly name: string;
  readonly machineName: string;
  /** The path of the machine that a volume stands for. */
  readonly path?: string;
  readonly method: "snapshot" | "copy";
  /** Whether the containers that write to it are frozen or stopped meanwhile. */
  readonly pause: "freeze" | "stop";
  /** One of them runs a Redis that cannot be asked to save its keys, and saves them when it stops. */
  readonly stopsToSave?: boolean;
  /** The services that write to it. */
  readonly writers: readonly string[];
}

/** Data of a project that a checkpoint or a rollback leaves out. */
export interface OmittedData {
  readonly name: string;
  /** Such as "it is external". */
  readonly reason: string;
}

/** Data that the caller may prefer to leave out of a checkpoint or a rollback. */
export interface LeaveOutOffer {
  /** The volume or absolute path. To accept the offer, add it to the request's `leaveOut`. */
  readonly name: string;
  /** Such as "it has 120 GiB". */
  readonly reason: string;
  /** The checkpoint would fail with this data. */
  readonly isRequired?: boolean;
}

/** The checkpoint that a deployment takes before it changes anything. */
export interface CheckpointPlan {
  /** The revision whose data it holds. Absent if none is taken; `reason` then says why. */
  readonly revision?: number;
  readonly reason?: string;
  /** Present for a default checkpoint: the longest time for which it is kept, in milliseconds. */
  readonly keptMs?: number;
  /**
   * An estimate of how long the writers pause for the last changes, in milliseconds. Those that stop also
   * need time to stop and start. Absent if no data is copied, or if a machine cannot tell.
   */
  readonly pauseMs?: number;
  readonly data: readonly CheckpointData[];
  readonly omitted: readonly OmittedData[];
  /** The data that is large, or that cannot be taken. A submission's plan has none. */
  readonly offers?: readonly LeaveOutOffer[];
}

/** The data that a rollback replaces. */
export interface DataRollbackPlan {
  /** Writes after this time are discarded, in milliseconds since the epoch. */
  readonly at: number;
  readonly data: readonly CheckpointData[];
  /** The data that stays as it is. */
  readonly omitted: readonly OmittedData[];
  /** The restored folders that units outside the project write to. */
  readonly offers?: readonly LeaveOutOffer[];
}

/** The data of a project as it was at the end of a revision. */
export interface CheckpointInfo {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The size of its files. It may share that space with other checkpoints and the live data. */
  readonly sizeBytes: number;
  /** The longest time for which writers were frozen or stopped, in milliseconds. */
  readonly pausedMs: number;
  /** Its volumes and host paths. */
  readonly data: readonly string[];
  /** Present if it cannot be restored now. It says why. */
  readonly problem?: string;
}
