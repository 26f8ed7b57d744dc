import type { AbortOptions, BlobStream, ImageSource, RawManifest } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { digestOf, isDigest, splitDigest } from "../oci/digest.js";
import { MANIFEST_MEDIA_TYPES, MAX_MANIFEST_BYTES } from "../oci/media-types.js";
import type { Endpoint } from "./endpoint.js";
import { parseReference } from "./parse-reference.js";
import { resolveLocation } from "./redirects.js";
import { familiarReference } from "./reference.js";
import { describeResponse, discard, readBody, refusal } from "./response.js";
import { Backoff, type RetryOptions } from "./retry.js";

/** One repository at a registry, or at a mirror of that registry. */
export interface Location {
  readonly endpoint: Endpoint;
  /** The registry in the image's name. It differs from the endpoint's for a mirror. */
  readonly registry: string;
  readonly repository: string;
  readonly retry: RetryOptions | undefined;
}

interface RegistrySource extends Required<ImageSource> {
  getReferrers(digest: string, options: AbortOptions): Promise<Uint8Array[]>;
}

const ACCEPT_MANIFESTS = { accept: MANIFEST_MEDIA_TYPES.join(", ") };
const REFERRER_PAGES_MAX = 8;
/** The specification asks for 404, but registries that predate it also send these. */
const NO_REFERRERS_API = [400, 404, 405, 406];

/** Validates a tag or digest before it becomes part of a URL, and returns the image's short name. */
export function imageName({ registry, repository }: Location, reference: string): string {
  const isTag = /^[^/:@]*$/.test(reference);
  return familiarReference(
    parseReference(`${registry}/${repository}${isTag ? ":" : "@"}${reference}`),
  );
}

/** Creates the pull side of the distribution API for one location. */
export function createSource(location: Location): RegistrySource {
  const { endpoint, registry, repository, retry } = location;
  const scopes = [`repository:${repository}:pull`];
  const query = endpoint.registry === registry ? "" : `?ns=${encodeURIComponent(registry)}`;
  return {
    // Docker Hub's pull limit counts each GET of a manifest, but no HEAD.
    async getDigest(tag, { signal }) {
      const operation = `pull ${imageName(location, tag)}`;
      const path = `${repository}/manifests/${tag}${query}`;
      const headers = ACCEPT_MANIFESTS;
      return new Backoff(operation, retry, signal).run(async () => {
        const request = { method: "HEAD", path, headers, scopes, operation, signal };
        const response = await endpoint.send(request);
        await discard(response);
        if (response.status === 404) {
          throw new ImageError("not-found", `cannot ${operation}: no such repository or tag`);
        }
        // A tag's digest is always SHA-256 here, whichever request finds it.
        const digest = response.headers["docker-content-digest"] ?? "";
        const isUsable = response.status === 200 && digest.startsWith("sha256:");
        return isUsable && isDigest(digest) ? digest : undefined;
      });
    },

    async getManifest(reference, { signal }): Promise<RawManifest> {
      const name = imageName(location, reference);
      const operation = `pull ${name}`;
      const path = `${repository}/manifests/${reference}${query}`;
      const headers = ACCEPT_MANIFESTS;
      return new Backoff(operation, retry, signal).run(async () => {
        const request = { method: "GET", path, headers, scopes, operation, signal };
        const response = await endpoint.send(request);
        if (response.status === 404) {
          const missing = isDigest(reference) ? "digest" : "tag";
          const detail = await describeResponse(response);
          throw new ImageError(
            "not-found",
            `cannot ${operation}: ${registry} has no such repository or ${missing} (${detail})`,
            { hint: `check the image's name and ${missing}` },
          );
        }
        if (response.status !== 200) throw await refusal(response, operation);
        const bytes = await readBody(response, MAX_MANIFEST_BYTES, `the manifest of ${name}`);
        // The store verifies too, but a check here lets a faulty mirror fall back to the origin.
        if (
          isDigest(reference) &&
          digestOf(bytes, splitDigest(reference).algorithm) !== reference
        ) {
          throw new ImageError(
            "digest-mismatch",
            `cannot ${operation}: ${endpoint.registry} sent a manifest with another digest`,
          );
        }
        const type = response.headers["content-type"]?.split(";")[0]?.trim();
        // Static file servers send generic types, which say nothing about the document.
        return { bytes, mediaType: type?.startsWith("application/vnd.") ? type : undefined };
      });
    },

    async openBlob({ digest }, { offset, signal }): Promise<BlobStream> {
      splitDigest(digest);
      const operation = `download ${digest} from ${endpoint.registry}/${repository}`;
      const path = `${repository}/blobs/${digest}${query}`;
      const open = async (start: number): Promise<BlobStream> => {
        const headers = start > 0 ? { range: `bytes=${start}-` } : {};
        const request = { method: "GET", path, headers, scopes, operation, signal };
        const response = await endpoint.send(request);
        const { status, body } = response;
        if (status === 200) return { body, offset: 0 };
        if (status === 206 && response.headers["content-range"]?.startsWith(`bytes ${start}-`)) {
          return { body, offset: start };
        }
        if (start > 0 && (status === 206 || status === 416)) {
          await discard(response);
          return open(0);
        }
        if (status !== 404) throw await refusal(response, operation);
        const detail = await describeResponse(response);
        throw new ImageError("not-found", `cannot ${operation}: the blob is missing (${detail})`);
      };
      return new Backoff(operation, retry, signal).run(() => open(offset));
    },

    async getReferrers(digest, { signal }) {
      const operation = `list the referrers of ${imageName(location, digest)}`;
      const readPage = async (path: string | URL): Promise<[Uint8Array, URL | undefined]> => {
        const response = await endpoint.send({ method: "GET", path, scopes, operation, signal });
        if (NO_REFERRERS_API.includes(response.status)) {
          const detail = await describeResponse(response);
          throw new ImageError("not-found", `cannot ${operation}: ${detail}`);
        }
        if (response.status !== 200) throw await refusal(response, operation);
        const page = await readBody(response, MAX_MANIFEST_BYTES, "the list of referrers");
        const next = /<([^<>]+)>\s*;\s*rel="?next/.exec(response.headers["link"] ?? "")?.[1];
        return [page, next === undefined ? undefined : resolveLocation(next, response.url)];
      };
      const pages: Uint8Array[] = [];
      const paths: (string | URL)[] = [`${repository}/referrers/${digest}${query}`];
      for (const path of paths) {
        const [page, next] = await new Backoff(operation, retry, signal).run(() => readPage(path));
        pages.push(page);
        if (next !== undefined && paths.length < REFERRER_PAGES_MAX) paths.push(next);
      }
      return pages;
    },
  };
}

/** Tries each mirror in order, then the origin. An unreachable mirror is not tried again. */
export function withMirrors(
  mirrors: readonly RegistrySource[],
  origin: RegistrySource,
): RegistrySource {
  const reachable = new Set(mirrors);
  async function first<T>(call: (source: RegistrySource) => Promise<T>): Promise<T> {
    const failures: string[] = [];
    for (const mirror of reachable) {
      try {
        return await call(mirror);
      } catch (error) {
        if (!ImageError.is(error) || error.code === "invalid-reference") throw error;
        if (error.code === "unavailable") reachable.delete(mirror);
        failures.push(error.message);
      }
    }
    return call(origin).catch((error: unknown) => {
      // Without access to the origin, the mirror's failure is the one that the user must fix.
      if (failures.length === 0 || !ImageError.is(error) || error.code !== "unavailable")
        throw error;
      const message = `${error.message}; mirror: ${failures.join("; mirror: ")}`;
      throw new ImageError(error.code, message, { cause: error, hint: error.hint });
    });
  }
  return {
    getManifest: (reference, options) => first((source) => source.getManifest(reference, options)),
    getDigest: (tag, options) => first((source) => source.getDigest(tag, options)),
    getReferrers: (digest, options) => first((source) => source.getReferrers(digest, options)),
    openBlob: (blob, options) => first((source) => source.openBlob(blob, options)),
  };
}
