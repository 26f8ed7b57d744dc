import type { ImageIsolation } from "@flotilla/runtime-api";
import type { ImageStore } from "../api/image-store.js";
import type { ImageSource } from "../api/transfer.js";
import type { ContainerConfig } from "../oci/types.js";

/** Options of `createImageHook`. */
export interface ImageHookOptions {
  readonly store: ImageStore;
  /** The source of images, such as the result of `createRegistryClient`. */
  readonly registry: { repository(name: string): ImageSource & { readonly reference: string } };
  /** A directory for this hook alone, which holds the containers' changes. Created if missing. */
  readonly directory: string;
}

/** The part of a unit's model that the hook reads. */
export interface ImageHookUnit {
  readonly container?:
    | {
        readonly image: string;
        readonly pull?: "always" | "missing" | "never" | "newer" | undefined;
      }
    | undefined;
}

/** The part of the supervisor's `PreparationRequest` that the hook reads. */
export interface ImageHookRequest {
  readonly name: string;
  readonly model: ImageHookUnit;
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
}

/** An unpacked image, and the directory for one container's changes. */
export interface ImageHookResult {
  readonly image: {
    readonly digest: string;
    readonly lowerDirectories: readonly string[];
    readonly writableDirectory: string;
    readonly config: ContainerConfig;
    /** The restrictions of an App Container image. */
    readonly isolation?: ImageIsolation | undefined;
  };
}

/** A `PreparationHook` of `@flotilla/supervisor`, which calls these methods. */
export interface ImageHook {
  readonly name: string;
  applies(model: ImageHookUnit): boolean;
  prepare(request: ImageHookRequest): Promise<ImageHookResult | undefined>;
  adopt(request: ImageHookRequest): Promise<ImageHookResult>;
  release(name: string): Promise<void>;
}
