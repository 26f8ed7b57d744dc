import type { Image, Lease } from "../api/image.js";
import type { ImageStore } from "../api/image-store.js";
import type { HttpTransport } from "../registry/transport.js";
import type { BuildNetwork, RunExecutor } from "./executor.js";

/** Progress of a build. Steps count from 1. */
export type BuildEvent =
  /** A step starts. `total` grows if a base image has ONBUILD triggers. */
  | {
      readonly type: "step";
      readonly step: number;
      readonly total: number;
      /** The stage's name, or its index. */
      readonly stage: string;
      readonly line: number;
      /** The instruction on one line, without heredoc bodies. */
      readonly instruction: string;
    }
  /** Output of a RUN step. It is not split into lines and may contain control characters. */
  | {
      readonly type: "output";
      readonly step: number;
      readonly stream: "stdout" | "stderr";
      readonly text: string;
    }
  | { readonly type: "done"; readonly step: number; readonly cached: boolean }
  | { readonly type: "warning"; readonly message: string };

/**
 * Makes an image that a Dockerfile names available in the store, and returns its digest or tag there.
 * `reference` is normalised, such as `docker.io/library/debian:12`. Add the image to `lease`.
 */
export type ImageResolver = (
  reference: string,
  options: { readonly lease: Lease; readonly signal: AbortSignal | undefined },
) => Promise<string>;

/** Options of `buildImage`. */
export interface BuildOptions {
  readonly store: ImageStore;
  /** A directory, or a tar stream (plain or gzip) such as `packContext` makes. */
  readonly context: string | AsyncIterable<Uint8Array>;
  /**
   * A path inside the context, or the text with a name for error messages. Default: the Dockerfile
   * that `packContext` chose, or else `Dockerfile` or `Containerfile` in the context.
   */
  readonly dockerfile?: string | { readonly name: string; readonly content: string } | undefined;
  /**
   * Further contexts for `FROM` and `--from`, by name: `docker-image://REFERENCE` or a directory. If
   * `context` is a stream, the directories are those that `packContext` put into it.
   */
  readonly contexts?: Readonly<Record<string, string>> | undefined;
  /**
   * Looks for the image of an earlier build with this `BuildResult.key`, possibly of another store.
   * It makes that image available and returns its digest, and the build then runs no step.
   * `noCache` skips the call. The context must not change during the build.
   */
  readonly findBuilt?: ((key: string) => Promise<string | undefined>) | undefined;
  /**
   * For an upload from `packChanges`: `base` names the kept context that it changes, and `keep` names
   * the result, which replaces that one. Names are private to a `cacheScope`. With `isPartial`, the
   * upload has only the paths that the Dockerfile names.
   */
  readonly contextCache?:
    | { readonly base?: string; readonly keep?: string; readonly isPartial?: boolean }
    | undefined;
  /** Runs RUN steps. Without one, a RUN step that is not cached fails. */
  readonly executor?: RunExecutor | undefined;
  /** Supplies base images. Default: only the store's own tags. */
  readonly resolveImage?: ImageResolver | undefined;
  /** Local tags for the result, stored as given. */
  readonly tags?: readonly string[] | undefined;
  /** The stage to build. Default: the last. */
  readonly target?: string | undefined;
  /** Values for ARG. `SOURCE_DATE_EPOCH` and the proxy variables need no ARG instruction. */
  readonly buildArgs?: Readonly<Record<string, string>> | undefined;
  /** Labels to add to the result. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Contents for `RUN --mount=type=secret`, by ID. They never enter a layer or a cache key. */
  readonly secrets?: Readonly<Record<string, Uint8Array>> | undefined;
  /** Runs every step even if the layer cache has its result. */
  readonly noCache?: boolean | undefined;
  /** The network of RUN steps. Default: `host`. A RUN step can select `none`, but by default not more. */
  readonly network?: BuildNetwork | undefined;
  /** Lets `RUN --network=host` leave a private network. An ONBUILD trigger never may. */
  readonly allowsHostNetwork?: boolean | undefined;
  /** `OS/ARCHITECTURE[/VARIANT]`. Any platform but the store's is refused. */
  readonly platform?: string | undefined;
  /** Downloads for `ADD URL`. Default: direct connections. See `createTransport` for proxies. */
  readonly transport?: HttpTransport | undefined;
  /** If false, `ADD URL` fails. Its download does not use `network`. */
  readonly downloads?: boolean | undefined;
  /** Builds share cached layers, cache mounts and keys only if this is equal. */
  readonly cacheScope?: string | undefined;
  /** Protects the result from pruning. */
  readonly lease?: Lease | undefined;
  readonly onProgress?: ((event: BuildEvent) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The result of `buildImage`. */
export interface BuildResult {
  readonly image: Image;
  /** A hash of all inputs of the build. It is computed only if `findBuilt` is given. */
  readonly key?: string | undefined;
  /** Steps that ran or came from the cache. */
  readonly steps: number;
  readonly cachedSteps: number;
}
