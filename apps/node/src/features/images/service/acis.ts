import type { ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { type Image, type ImageStore, parsePlatform } from "@flotilla/image";
import type { ImportedAci, ImportOptions } from "@flotilla/image/aci";
import { isListed } from "@flotilla/image/internal/registry";
import { repositoryName } from "@flotilla/image/reference";
import { toJobError } from "../../../job-error.js";
import type { AciExport, AciImport, ImportedImage, ServiceSettings } from "../jobs.js";
import { parseReference } from "../references.js";
import { type Handlers, type JobContext, transferOptions } from "./handler.js";
import { keepImage, summarize } from "./kept.js";
import type { Transfers } from "./transfers.js";

const library = () => import("@flotilla/image/aci");

/** Returns the handlers of the jobs that import App Container images. */
export function aciHandlers(
  store: ImageStore,
  transfers: Transfers,
  { insecureRegistries }: ServiceSettings,
): Pick<Handlers, "loadAci" | "pullAci"> {
  function optionsOf({ keys, known }: AciImport, context: JobContext): ImportOptions {
    const { signal, lease, report } = context;
    return {
      signal,
      lease,
      transport: transfers.transport,
      allowsPlainHttp: (url) => isListed(url, insecureRegistries),
      onStatus: (text) => void report({ type: "status", text }),
      keys:
        keys === "skip"
          ? keys
          : keys.map((key) => ({
              ...key,
              covers: (name) => `${name}/`.startsWith(`${key.prefix}/`),
            })),
      async *stored(name): AsyncGenerator<Image> {
        for (const { reference, image } of known) {
          if (repositoryName(parseReference(reference)) !== name) continue;
          await transfers.fetch({ image, credentials: { logins: [], cas: {} } }, context);
          yield await store.inspect(image.digest, { lease });
        }
      },
    };
  }

  async function keep(imported: ImportedAci, context: JobContext): Promise<ImportedImage> {
    const { image, reference, signers, notApplied } = imported;
    // Unpacking checks the layers before the cluster accepts the image.
    if (transfers.unpacks) await store.unpack(image.digest, transferOptions(context));
    await keepImage(store, image.digest);
    for (const text of notApplied) {
      await context.report({ type: "warning", text: `not applied: ${text}` });
    }
    return { ...summarize(image), tags: [reference], signers };
  }

  return {
    async loadAci(body, context) {
      const { loadAci } = await library();
      const signature =
        body.signature === undefined ? undefined : Buffer.from(body.signature, "base64");
      const options = { ...optionsOf(body, context), signature };
      return keep(await loadAci(store, context.upload, options), context);
    },
    async pullAci(body, context) {
      const { pullAci } = await library();
      const platform = body.platform === undefined ? undefined : parsePlatform(body.platform);
      const options = { ...optionsOf(body, context), platform };
      return keep(await pullAci(store, body.reference, options), context);
    },
  };
}

/** Responds with an image as an ACI, or with the reason why the export cannot begin. */
export async function sendAci(
  store: ImageStore,
  { digest, reference }: AciExport,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  const archive = (await library()).exportAci(store, digest, { reference, signal });
  try {
    response.write((await archive.next()).value);
  } catch (error) {
    const { code, message, hint } = toJobError(error);
    response.writeHead(400, { "content-type": "application/json" });
    return void response.end(JSON.stringify({ error: { code, message, hint } }));
  }
  await pipeline(archive, response).finally(() => archive.return(undefined));
}
