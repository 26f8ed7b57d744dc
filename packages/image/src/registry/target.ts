import { Readable } from "node:stream";
import type { ImageTarget } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { splitDigest } from "../oci/digest.js";
import type { Descriptor } from "../oci/types.js";
import type { ApiRequest } from "./endpoint.js";
import { type FinalResponse, resolveLocation } from "./redirects.js";
import { describeResponse, discard, refusal } from "./response.js";
import { Backoff, TransientError } from "./retry.js";
import { imageName, type Location } from "./source.js";

type Context = Pick<ApiRequest, "scopes" | "operation" | "signal">;

function isUnauthorized(error: unknown): boolean {
  return ImageError.is(error) && error.code === "unauthorized";
}

async function expectSuccess(response: FinalResponse, { operation }: Context): Promise<void> {
  if (response.status >= 300) throw await refusal(response, operation);
  await discard(response);
}

/** Opens an upload session and returns its URL, or undefined if the blob was mounted instead. */
async function startUpload(
  { endpoint, repository }: Location,
  digest: string,
  mountFrom: readonly string[],
  context: Context,
): Promise<URL | undefined> {
  const path = `${repository}/blobs/uploads/`;
  const post = { ...context, method: "POST", body: new Uint8Array() };
  for (const from of mountFrom) {
    const response = await endpoint
      .send({
        ...post,
        path: `${path}?${new URLSearchParams({ mount: digest, from })}`,
        scopes: [...context.scopes, `repository:${from}:pull`],
      })
      .catch((error: unknown) => {
        if (!isUnauthorized(error)) throw error;
      });
    if (!response) continue;
    await discard(response);
    if (response.status === 201) return undefined;
    if (response.status === 202 && from === mountFrom.at(-1)) {
      return resolveLocation(response.headers["location"], response.url);
    }
  }
  const response = await endpoint.send({ ...post, path });
  await expectSuccess(response, context);
  return resolveLocation(response.headers["location"], response.url);
}

/** Sends the blob in one streamed PATCH, because some registries limit the size of chunks. */
async function upload(
  { endpoint }: Location,
  session: URL,
  blob: Descriptor,
  open: (offset: number) => AsyncIterable<Uint8Array>,
  context: Context,
): Promise<void> {
  const send = async (request: Omit<ApiRequest, keyof Context>) => {
    const response = await endpoint.send({ ...context, ...request });
    // The session was lost, or holds part of an earlier attempt: start a new one.
    if (response.status === 404 || response.status === 416) {
      throw new TransientError(await describeResponse(response));
    }
    await expectSuccess(response, context);
    return response;
  };
  let url = session;
  if (blob.size > 0) {
    const response = await send({
      method: "PATCH",
      path: url,
      headers: { "content-type": "application/octet-stream", "content-length": String(blob.size) },
      body: () => Readable.from(open(0), { objectMode: false }),
    });
    url = resolveLocation(response.headers["location"] ?? url.href, response.url);
  }
  // Appending keeps the registry's own query, which may be signed, byte for byte.
  const path = new URL(url);
  path.search += `${path.search ? "&" : ""}digest=${encodeURIComponent(blob.digest)}`;
  await send({ method: "PUT", path, body: new Uint8Array() });
}

/**
 * Creates the push side of the distribution API. `mountFrom` names other repositories of the
 * registry that may hold a blob.
 */
export function createTarget(location: Location, mountFrom: readonly string[]): ImageTarget {
  const { endpoint, registry, repository, retry } = location;
  const scopes = [`repository:${repository}:pull,push`];
  const blobOperation = ({ digest }: Descriptor) => {
    splitDigest(digest);
    return `upload ${digest} to ${registry}/${repository}`;
  };
  return {
    async hasBlob(blob, { signal }) {
      const context = { scopes, signal, operation: blobOperation(blob) };
      const path = `${repository}/blobs/${blob.digest}`;
      try {
        const response = await new Backoff(context.operation, retry, signal).run(() =>
          endpoint.send({ ...context, method: "HEAD", path }),
        );
        await discard(response);
        return response.status === 200;
      } catch (error) {
        // ECR Public refuses HEAD. If the login is at fault, the upload reports it with a reason.
        if (isUnauthorized(error)) return false;
        throw error;
      }
    },

    async putBlob(blob, open, { signal }) {
      const context = { scopes, signal, operation: blobOperation(blob) };
      await new Backoff(context.operation, retry, signal).run(async () => {
        const session = await startUpload(location, blob.digest, mountFrom, context);
        if (session !== undefined) await upload(location, session, blob, open, context);
      });
    },

    async putManifest(reference, { bytes, mediaType }, { signal }) {
      const context = { scopes, signal, operation: `push ${imageName(location, reference)}` };
      const path = `${repository}/manifests/${reference}`;
      const request = { method: "PUT", path, headers: { "content-type": mediaType }, body: bytes };
      await new Backoff(context.operation, retry, signal).run(async () => {
        await expectSuccess(await endpoint.send({ ...context, ...request }), context);
      });
    },
  };
}
