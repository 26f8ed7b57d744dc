import { digestOf } from "../../src/oci/digest.js";
import { MediaType } from "../../src/oci/media-types.js";

export function blobOf(content: string | Buffer, mediaType: string = MediaType.ociLayer) {
  const bytes = Buffer.from(content);
  return {
    bytes,
    descriptor: { mediaType, digest: digestOf(bytes), size: bytes.length },
    async *open(offset: number) {
      yield bytes.subarray(offset);
    },
  };
}

export const layer = blobOf("0123456789");
export const config = blobOf("{}", MediaType.ociConfig);
export const manifest = {
  mediaType: MediaType.ociManifest,
  bytes: Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: MediaType.ociManifest,
      config: config.descriptor,
      layers: [layer.descriptor],
    }),
  ),
};
export const noWait = { sleep: async () => {} };
