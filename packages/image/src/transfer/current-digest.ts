import type { AbortOptions, ImageSource } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import type { Digest } from "../oci/types.js";

/**
 * Returns the digest that a tag names at a source, without fetching the manifest. Undefined means
 * that only `getManifest` can tell. That includes refusals, because some proxies refuse HEAD alone,
 * and only the response to a GET has the registry's explanation.
 */
export async function currentDigest(
  source: Pick<ImageSource, "getDigest">,
  tag: string,
  options: AbortOptions = {},
): Promise<Digest | undefined> {
  try {
    return await source.getDigest?.(tag, options);
  } catch (error) {
    if (ImageError.is(error) && !["unavailable", "rate-limited"].includes(error.code)) {
      return undefined;
    }
    throw error;
  }
}
