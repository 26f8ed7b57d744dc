import type {
  ContainerChange,
  CredentialsByRegistry,
  ImageDetail,
  ImageHistoryEntry,
  ImageVersion,
  PostBuild,
  ProjectLimits,
  RegistryCredentials,
  RunProgress,
  TrustedKey,
} from "@flotilla/client";
import type { FoundSignatures, Signature } from "@flotilla/image/signature";
import type { PreparedImage } from "@flotilla/supervisor";
import type { AccountFile } from "./accounts.js";
import type { JobNetwork } from "./builds/job-network.js";
import type { BuildTrust } from "./trust/base-images.js";

/** The settings of the image service, which it receives as its only argument. */
export interface ServiceSettings {
  /** The image store. */
  readonly directory: string;
  /** Holds one writable layer per container. */
  readonly containers: string;
  /** The state directory and cgroup of the runtime that runs build steps. */
  readonly buildRuntime: {
    readonly directory: string;
    readonly cgroupParent: string;
    readonly oci: string;
  };
  /** The memory limit of each build step, in bytes. */
  readonly buildMemory: number | "auto";
  readonly socket: string;
  /** The daemon's API socket, which relays blobs from other machines. */
  readonly daemonSocket: string;
  /** What this machine lacks to run containers. If anything, it keeps images without unpacking them. */
  readonly missing: readonly string[];
  readonly mirrors: Readonly<Record<string, readonly string[]>>;
  readonly insecureRegistries: readonly string[];
}

/** The facts that the cluster records about an image. */
export interface ImageSummary {
  readonly digest: string;
  readonly platforms: readonly string[];
  readonly size: number;
  readonly createdAt?: number;
  /** The registry reference that it came from. */
  readonly origin?: string;
  /** The machine that has cached its manifests. */
  readonly resolvedBy?: string;
  /** A hash of the inputs of the build that made it. */
  readonly buildKey?: string;
}

/** An image with the tags that it is to get. */
export interface NamedImage extends ImageSummary {
  readonly tags: readonly string[];
}

/** One entry of an index. */
export interface PlatformManifest {
  /** Such as `linux/amd64`. */
  readonly platform: string;
  readonly digest: string;
}

/** The places where an image can be fetched. */
export interface ImageLocation {
  readonly digest: string;
  /** IDs of other machines, in the order to try them. */
  readonly holders: readonly string[];
  /** A registry reference to try last. */
  readonly origin?: string | undefined;
  /** A machine to ask for the manifests, if the layers come from `origin`. */
  readonly resolvedBy?: string | undefined;
}

/** The metadata of an image for one platform. */
export type ImageDescription = Pick<
  ImageDetail,
  "id" | "platform" | "layers" | "config" | "origin"
> & {
  readonly history: readonly ImageHistoryEntry[];
};

/** The result of a build, and the base images that it pulled. */
export interface BuildResult {
  readonly image: ImageSummary;
  readonly bases: readonly NamedImage[];
}

/** The inputs of a job that imports an App Container image. */
export interface AciImport {
  /** The OpenPGP keys, or `skip` to verify nothing. */
  readonly keys: readonly TrustedKey[] | "skip";
  /** The cluster's ACIs that may be dependencies, in order of preference. */
  readonly known: readonly { readonly reference: string; readonly image: ImageLocation }[];
}

/** An imported ACI, with the fingerprints of the trusted keys that signed it. */
export interface ImportedImage extends NamedImage {
  readonly signers: readonly string[];
}

/** Identifies a container whose writable layer is kept from one start to the next. */
export interface LayerOwner {
  /** The hash of its unit file, with the pins. */
  readonly file: string;
  /** The store's revision that created its unit, if the machine knows it. */
  readonly created: number | undefined;
}

/** An image to export as an ACI of this name. */
export interface AciExport {
  readonly digest: string;
  readonly reference: string;
}

/** The logins and CAs that a job may use. */
export interface RegistryAccess {
  /** In the order to try them: the caller's, then the cluster's. */
  readonly logins: readonly CredentialsByRegistry[];
  /** The cluster's PEM certificates by registry host. */
  readonly cas: Readonly<Record<string, string>>;
  /** The machine's own logins and client certificates are not used, and no cache answers for the registry. */
  readonly callerOnly?: boolean;
}

/** The bounds of a limited caller's build. `cpu` and `memory` are its project's limits. */
export interface BuildConfinement extends ProjectLimits {
  readonly project: string;
  /** When the project was created. An earlier one of its name has other build caches. */
  readonly createdAt?: number;
  /** The digests of the images that it may use, by tag and by digest. */
  readonly images: Readonly<Record<string, string>>;
  /** The names, without tags, that it may pull with the cluster's logins. */
  readonly granted: readonly string[];
}

interface WithCredentials {
  readonly credentials: RegistryAccess;
}

/** The jobs of the image service. A job that stores an image keeps it until `collect` drops it. */
export interface Jobs {
  /** Asks the registry for an image's metadata. */
  resolve: {
    takes: WithCredentials & {
      reference: string;
      platform?: string | undefined;
      /** The result if the tag still has this digest, which then costs no download. */
      known?: ImageSummary | undefined;
      /** The longest wait before a retry. A longer `Retry-After` fails the job at once. */
      retryDelayMsMax?: number;
    };
    gives: ImageSummary;
  };
  /** Lists the entries of an index in the reference's repository. A single manifest has none. */
  manifests: {
    takes: WithCredentials & { reference: string; digest: string; skipsStore?: boolean };
    gives: PlatformManifest[];
  };
  /** Makes sure that the store has the image. */
  fetch: { takes: WithCredentials & { image: ImageLocation }; gives: null };
  describe: { takes: WithCredentials & { image: ImageLocation }; gives: ImageDescription };
  /** Reads an image's version and date, without its layers. */
  version: { takes: WithCredentials & { image: ImageLocation }; gives: ImageVersion };
  /** Returns the digest that the registry received. */
  push: { takes: WithCredentials & { digest: string; reference: string }; gives: string };
  findSignatures: {
    takes: WithCredentials & { reference: string; digest: string };
    gives: FoundSignatures;
  };
  uploadSignatures: {
    takes: WithCredentials & {
      reference: string;
      digest: string;
      signatures: readonly (Signature & { fingerprint: string })[];
    };
    gives: null;
  };
  login: {
    takes: Pick<RegistryAccess, "cas"> & { registry: string; credentials: RegistryCredentials };
    gives: null;
  };
  /** Checks that the registry is reachable with these CAs, and returns them as plain PEM. */
  checkCa: { takes: { registry: string; certificates: string }; gives: string };
  /** Reads the archive from the upload. */
  load: { takes: object; gives: NamedImage[] };
  /** Reads the ACI from the upload. `signature` is base64. */
  loadAci: { takes: AciImport & { signature?: string | undefined }; gives: ImportedImage };
  pullAci: {
    takes: AciImport & { reference: string; platform?: string | undefined };
    gives: ImportedImage;
  };
  /** Reads the context from the upload. `known` has the cluster's images by tag and by digest. */
  build: {
    takes: Omit<PostBuild, "credentials" | "network"> &
      JobNetwork &
      WithCredentials & {
        known: Readonly<Record<string, ImageLocation>>;
        /** The digests of earlier builds, by build key. */
        built: Readonly<Record<string, string>>;
        trust: BuildTrust;
        confined?: BuildConfinement | undefined;
        /** The name by which to ask the daemon for the network. Required if that is `private`. */
        networkName?: string | undefined;
      };
    gives: BuildResult;
  };
  /** Unpacks a stored image for a container. Discards the container's earlier changes. */
  prepare: {
    takes: { container: string; digest: string; owner?: LayerOwner | undefined };
    gives: PreparedImage;
  };
  /** Lists the names in an account file of a stored image. */
  accounts: { takes: { digest: string; file: AccountFile }; gives: string[] };
  /** Returns what `prepare` returned for the container. */
  adopt: { takes: { container: string; owner?: LayerOwner | undefined }; gives: PreparedImage };
  changes: { takes: { container: string }; gives: ContainerChange[] };
  commit: {
    takes: { container: string; message?: string | undefined; author?: string | undefined };
    gives: ImageSummary;
  };
  discard: { takes: { containers: readonly string[] }; gives: null };
  /**
   * Deletes the images in `drop`. With `keep`, also deletes all others that are not in that list and
   * are not new. `unusedLayers` deletes the cached layers of no image. Returns the bytes freed.
   */
  collect: {
    takes: {
      drop: readonly string[];
      keep?: readonly string[];
      buildCache?: boolean;
      unusedLayers?: boolean;
    };
    gives: number;
  };
}

/** An image to export, with its names in the archive. */
export interface ExportEntry {
  readonly image: string;
  readonly tags: readonly string[];
}

/** Options of every job. */
export interface JobOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((event: RunProgress) => void | Promise<void>) | undefined;
  readonly upload?: AsyncIterable<Uint8Array> | undefined;
}
