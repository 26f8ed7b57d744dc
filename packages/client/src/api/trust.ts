import type { CredentialsByRegistry } from "./images.js";

/** A public key that may sign the images under a prefix. */
export interface TrustedKey {
  /** A registry, optionally followed by whole path components, such as `docker.io/acme`. */
  readonly prefix: string;
  /** `cosign` for OCI images, or `openpgp` for App Container images. */
  readonly type: string;
  /** Lower-case hexadecimal. For `cosign`, the SHA-256 of the key's DER form. */
  readonly fingerprint: string;
  /** PEM or ASCII armor. */
  readonly key: string;
  /** Milliseconds since the epoch. */
  readonly addedAt: number;
}

/** The cluster-wide trust settings. */
export interface TrustSettings {
  /** Refuse the images that are under no trusted prefix. */
  readonly requireSignatures: boolean;
}

/** The cluster's trust policy. */
export interface TrustInfo extends TrustSettings {
  readonly keys: readonly TrustedKey[];
}

/** A unit whose image the policy refuses. If it is running, its next start fails. */
export interface UnverifiedUnit {
  readonly unit: string;
  readonly image: string;
  readonly reason: string;
}

/** The policy after a change. */
export interface TrustChange extends TrustInfo {
  /** The keys that were added or removed. */
  readonly changed: readonly TrustedKey[];
  readonly unverified: readonly UnverifiedUnit[];
}

/** A key to trust. */
export interface PostTrustedKey {
  readonly prefix: string;
  /** The text of the public key file. */
  readonly key: string;
}

/** Selects the keys to remove. At least one field is required. */
export interface TrustedKeyQuery {
  readonly prefix?: string;
  /** A fingerprint, or at least its first 8 digits. */
  readonly fingerprint?: string;
  /** The consequences that the caller accepts, separated by commas. */
  readonly accept?: string;
}

/** An image to sign. */
export interface PostSigningTarget {
  /** `NAME[:TAG][@DIGEST]`. */
  readonly reference: string;
  readonly credentials?: CredentialsByRegistry;
}

/** The names that a signature of an image must contain. */
export interface SigningTarget {
  /** The canonical name without a tag or digest. */
  readonly repository: string;
  readonly digest: string;
}

/** A cosign signature. */
export interface ImageSignature {
  readonly format: "simple-signing" | "bundle";
  /** The signed document, in base64. */
  readonly payload: string;
  /** Base64. */
  readonly signature: string;
}

/** Signatures that the caller made with one key. */
export interface PostSignatures extends SigningTarget {
  /** PEM. It need not be trusted yet. */
  readonly publicKey: string;
  readonly signatures: readonly ImageSignature[];
  /** Also add them to the image's registry, if that has the image. Default: true. */
  readonly upload?: boolean;
  readonly credentials?: CredentialsByRegistry;
}

/** Where the signatures of an image were put. */
export interface SignedImage extends SigningTarget {
  readonly fingerprint: string;
  /** The cluster has the image, and now its signatures. */
  readonly stored: boolean;
  /** The registry has the image, and now its signatures. */
  readonly uploaded: boolean;
  /** The key is trusted for the repository. */
  readonly trusted: boolean;
}

/** Routes for image signatures. */
export interface TrustRoutes {
  /** The trusted keys and the trust settings. */
  "GET /flotilla/v1/trust": { role: "read"; gives: TrustInfo };
  /** Trusts a key for a prefix. Images under the prefix then need a signature. */
  "POST /flotilla/v1/trust/keys": { role: "admin"; takes: PostTrustedKey; gives: TrustChange };
  /** Removes the keys that match. */
  "DELETE /flotilla/v1/trust/keys": { role: "admin"; query: TrustedKeyQuery; gives: TrustChange };
  /** Replaces the trust settings. */
  "PUT /flotilla/v1/trust/settings": { role: "admin"; takes: TrustSettings; gives: TrustChange };
  /** Resolves the name of an image that the caller wants to sign. */
  "POST /flotilla/v1/signatures/target": {
    role: "deploy";
    takes: PostSigningTarget;
    gives: SigningTarget;
  };
  /** Stores signatures in the cluster and in the image's registry. */
  "POST /flotilla/v1/signatures": { role: "deploy"; takes: PostSignatures; gives: SignedImage };
}
