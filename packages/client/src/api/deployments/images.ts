// Newer images for the tags that a project's services use.

import type { CredentialsByRegistry } from "../images.js";

/** Asks the registries whether a project's image tags have moved. */
export interface PostImageCheck {
  /** Only the images of these services. Default: all. */
  readonly services?: readonly string[];
  /** The caller's logins. They are tried before the cluster's, and are not stored. */
  readonly credentials?: CredentialsByRegistry;
}

/** The facts by which people tell the images of one tag apart. An image may have neither. */
export interface ImageVersion {
  /** Its label `org.opencontainers.image.version`. */
  readonly label?: string;
  /** When it was built, in milliseconds since the epoch. */
  readonly createdAt?: number;
}

/** The versions before and after an update. */
export interface VersionChange {
  readonly from: ImageVersion;
  readonly to: ImageVersion;
}

/** The state of one image of a project. */
export interface ImageCheck {
  /** Its canonical name. */
  readonly reference: string;
  /** The services that an update would change. If all of its users are stopped, these are listed. */
  readonly services: readonly string[];
  /**
   * - `available`: the registry has another image under this tag.
   * - `current`: it has not.
   * - `skipped`: an update does not apply, because the image is built or named by its digest, or
   *   because its services are stopped.
   * - `failed`: the registry could not be asked.
   */
  readonly status: "available" | "current" | "skipped" | "failed";
  /** The digest that is deployed. */
  readonly deployed?: string;
  /** The registry's digest. Present if the status is `available`. */
  readonly latest?: string;
  /** The versions of `deployed` and `latest`. */
  readonly versions?: VersionChange;
  /** A deployment of the project has failed with `latest`. */
  readonly hasFailed?: boolean;
  /** Why it was skipped or has failed. */
  readonly reason?: string;
  readonly hint?: string;
}

/** An image that an update replaces. */
export interface ImageUpdate {
  /** Its canonical tag. */
  readonly reference: string;
  readonly services: readonly string[];
  /** The digests before and after the update. */
  readonly from: string;
  readonly to: string;
  /** Absent in a plan, and in a deployment whose stored record lacks it. */
  readonly versions?: VersionChange;
}
