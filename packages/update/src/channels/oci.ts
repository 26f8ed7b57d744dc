import * as v from "valibot";
import { UpdateError } from "../errors.js";
import type { ChannelSource, Offer } from "./channel.js";

/** The media type of a layer that is a release file. */
export const RELEASE_MEDIA_TYPE = "application/vnd.flotilla.release.v1";

const FILES_MAX = 8;

/** The part of an image registry's client that a channel needs. `@flotilla/image/registry` fits. */
export interface OciRepository {
  /** The tag to follow. */
  readonly reference: string;
  getManifest(
    reference: string,
    options: { readonly signal: AbortSignal },
  ): Promise<{ readonly bytes: Uint8Array }>;
  openBlob(
    blob: {
      readonly mediaType: string;
      readonly digest: `sha256:${string}`;
      readonly size: number;
    },
    options: { readonly signal: AbortSignal; readonly offset: number },
  ): Promise<{ readonly body: AsyncIterable<Uint8Array> }>;
}

const Artifact = v.object({
  layers: v.array(
    v.object({
      mediaType: v.string(),
      digest: v.custom<`sha256:${string}`>((text) => /^sha256:[0-9a-f]{64}$/.test(String(text))),
      size: v.number(),
    }),
  ),
});

/** Follows a tag in an OCI registry. The artifact has one release file as a layer per architecture. */
export function ociChannel(repository: OciRepository): ChannelSource {
  return {
    async check(_version, signal): Promise<Offer> {
      const { bytes } = await repository.getManifest(repository.reference, { signal });
      const layers = layersOf(bytes).filter(({ mediaType }) => mediaType === RELEASE_MEDIA_TYPE);
      if (layers.length === 0 || layers.length > FILES_MAX) {
        const message = `tag ${repository.reference} must have 1 to ${FILES_MAX} layers of type ${RELEASE_MEDIA_TYPE}`;
        throw new UpdateError("channel", message);
      }
      return {
        id: layers.map(({ digest }) => digest).join(),
        files: layers.map((layer) => async () => {
          return (await repository.openBlob(layer, { signal, offset: 0 })).body;
        }),
      };
    },
  };
}

function layersOf(manifest: Uint8Array): v.InferOutput<typeof Artifact>["layers"] {
  try {
    return v.parse(Artifact, JSON.parse(Buffer.from(manifest).toString("utf8"))).layers;
  } catch {
    return [];
  }
}
