/** The image service: a child process of flotillad that owns the image store. See ImageService. */

import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { ImageError, type ImageStore, openImageStore } from "@flotilla/image";
import { messageOf } from "@flotilla/internal";
import { splitUpload, streamJob } from "../../../api/job-stream.js";
import type { JobResponse } from "../../../api/responses.js";
import type { AciExport, ExportEntry, Jobs, ServiceSettings } from "../jobs.js";
import { aciHandlers, sendAci } from "./acis.js";
import { Builds } from "./builds.js";
import type { Handler, Handlers } from "./handler.js";
import { signatureHandlers } from "./signatures.js";
import { storeHandlers } from "./store-handlers.js";
import { Transfers } from "./transfers.js";
import { writableLayerHandlers } from "./writable-layers.js";

// Node gives each address of a dual-stack host only 250 ms, which one lost packet exceeds.
setDefaultAutoSelectFamilyAttemptTimeout(2_500);

/** How long to wait for the service of a killed flotillad to release the store. */
const LOCK_WAIT_MS = 30_000;
const SHUTDOWN_MS = 3_000;

async function openStore(directory: string): Promise<ImageStore> {
  const deadline = performance.now() + LOCK_WAIT_MS;
  for (;;) {
    try {
      return await openImageStore({ directory });
    } catch (error) {
      const isLocked = ImageError.is(error) && error.code === "in-use";
      if (!isLocked || performance.now() > deadline) throw error;
      await delay(100);
    }
  }
}

async function serve(settings: ServiceSettings, onListening: () => void): Promise<void> {
  const inputClosed = once(process.stdin.resume(), "end");
  const store = await openStore(settings.directory);
  const transfers = new Transfers(store, settings);
  const builds = new Builds(store, transfers, settings);
  const handlers: Handlers = {
    ...storeHandlers(store, transfers),
    ...signatureHandlers(transfers),
    ...aciHandlers(store, transfers, settings),
    ...writableLayerHandlers(store, settings.containers),
    build: (body, context) => builds.run(body, context),
  };

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const abort = new AbortController();
    const { signal } = abort;
    response.once("close", () => abort.abort());
    const { head, upload } = await splitUpload(request);
    if (request.url === "/export") {
      if (!Array.isArray(head)) return sendAci(store, head as AciExport, response, signal);
      return pipeline(store.save(head as ExportEntry[], { signal }), response);
    }
    const handler = handlers[request.url?.slice(1) as keyof Jobs] as Handler<keyof Jobs>;
    await streamJob(response as JobResponse<unknown>, async (report) => {
      await using lease = store.lease();
      return await handler(head as never, { signal, report, upload, lease });
    });
  }

  const server = createServer({ requestTimeout: 0 }, (request, response) => {
    handle(request, response).catch(() => response.destroy());
  });
  rmSync(settings.socket, { force: true });
  const umask = process.umask(0o077);
  server.listen(settings.socket);
  process.umask(umask);
  await once(server, "listening");
  onListening();
  process.stdout.on("error", () => undefined).write("ready\n");

  await inputClosed;
  setTimeout(() => process.exit(1), SHUTDOWN_MS);
  server.close();
  server.closeAllConnections();
  await Promise.allSettled([builds.close(), transfers.close()]);
  await store.close();
}

/** Serves jobs until the standard input closes, and then exits. `onListening` is called before the first job. */
export function main(settings: ServiceSettings, onListening: () => void): void {
  serve(settings, onListening).then(
    () => process.exit(0),
    (error: unknown) => process.stderr.write(messageOf(error), () => process.exit(1)),
  );
}
