/**
 * Makes a project a copy of another. Its volumes start with the source's data, and it cannot act as
 * the source. For a project that is such a copy already, it only changes the settings that are given.
 */
export interface CopyRequest {
  /** The source project. A limited caller needs a grant for it. */
  readonly from: string;
  /** Takes the data from the checkpoint of this revision of the source. Default: as it is now. */
  readonly checkpointOf?: number;
  /** `OLD=NEW` serves a host name of the files as another. `NEW` is enough if they have only one. */
  readonly hosts?: readonly string[];
  /** Lets its containers connect to addresses outside its own networks. */
  readonly allowEgress?: boolean;
  /** The time until the cluster removes the copy and its data, in milliseconds. Default, or null: never. */
  readonly expireMs?: number | null;
}

/** The settings of a project that is a copy. */
export interface CopyInfo {
  readonly from: string;
  readonly allowEgress: boolean;
  /** Milliseconds since the epoch. */
  readonly expiresAt?: number;
}

/** The ways in which the deployment of a copy differs from its request. */
export interface CopyPlan extends CopyInfo {
  /** The volumes that it fills, by the name of their source. */
  readonly volumes: Readonly<Record<string, string>>;
  /** The settings that are replaced, omitted or made read-only: verb, object and reason. */
  readonly changes: readonly (readonly string[])[];
  /** The unit files as they are deployed, by unit. Only a dry run has them. */
  readonly files?: Readonly<Record<string, string>>;
}
