import { realpath } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { readOutcome } from "@flotilla/client/internal";
import { canCopyInPasses, tracksWrites } from "@flotilla/internal/tree-copy";
import { bodyOf, streamJob } from "../../../api/job-stream.js";
import type { Call, CallOf, PeerRoute, Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { pack, packRestCommand } from "../archive.js";
import type { PrecopySource } from "../copy-source.js";
import { activeMove } from "../placement.js";
import { askSource, BASE, beingMoved, type PeerContext } from "../routes/peer-routes.js";
import { ownProgram, streamProgram } from "../run-program.js";
import type { StepName } from "./protocol.js";

/** Adds the routes through which the target of a precopy reads the original. */
export function precopyRoutes(router: Router, context: PeerContext): void {
  const { view, local } = context;
  const workers = { workers: true };

  async function directoryOf(call: Call): Promise<string> {
    const copy = await beingMoved(call, context);
    const directory = await realpath(await local.expect(copy));
    if ((await canCopyInPasses(directory)) && (await tracksWrites(directory))) return directory;
    throw new NodeError("bad-request", `the changes of volume ${copy.name} cannot be tracked`);
  }

  /** Responds with a stream about the original. A failure cuts the connection. */
  function send(read: (directory: string, call: Call) => AsyncIterable<Uint8Array>) {
    return async (call: Call): Promise<void> => {
      const directory = await directoryOf(call);
      // The caller begins its upload only when the response has begun.
      call.response.writeHead(200, { "content-type": "application/octet-stream" }).flushHeaders();
      await pipeline(read(directory, call), call.response);
    };
  }

  async function reportPrecopied(call: CallOf<PeerRoute>): Promise<void> {
    const copy = await beingMoved(call, context);
    const { volumes = [] } = activeMove(view, { units: [], volumes: [copy.name] }) ?? {};
    const successor = volumes.find(({ name }) => name === copy.name);
    await streamJob(call.response, async () => {
      if (successor) await local.reportPrecopied(copy, successor.id, call.signal);
    });
  }

  async function digestRest(call: CallOf<PeerRoute>): Promise<void> {
    const directory = await directoryOf(call);
    const output = streamProgram(step("digest", directory), bodyOf(call.request), call.signal);
    await streamJob(call.response, () => text(output));
  }

  const liveArchive = send((directory, { signal }) => pack(directory, signal, true));
  const fingerprints = send((directory, { signal }) =>
    streamProgram(step("fingerprint", directory), [], signal),
  );
  const listing = send((directory, { signal }) =>
    streamProgram(step("list", directory), [], signal),
  );
  const restArchive = send((directory, { request, signal }) =>
    streamProgram([...packRestCommand(directory), "--sparse"], bodyOf(request), signal),
  );

  router
    .on(`GET ${BASE}/:name/:id/live-archive`, liveArchive, workers)
    .on(`GET ${BASE}/:name/:id/fingerprints`, fingerprints, workers)
    .on(`POST ${BASE}/:name/:id/precopied`, reportPrecopied, workers)
    .on(`GET ${BASE}/:name/:id/listing`, listing, workers)
    .on(`POST ${BASE}/:name/:id/rest-archive`, restArchive, workers)
    .on(`POST ${BASE}/:name/:id/rest-digest`, digestRest, workers);
}

/** Returns the means to call those routes. */
export function precopySource(context: PeerContext): PrecopySource {
  return {
    liveArchive: (...request) => askSource(context, "GET live-archive", request),
    fingerprints: (...request) => askSource(context, "GET fingerprints", request),
    precopied: async (...request) =>
      readOutcome(await askSource(context, "POST precopied", request)),
    listing: (...request) => askSource(context, "GET listing", request),
    restArchive: (kept, ...request) => askSource(context, "POST rest-archive", request, kept),
    restDigest: async (kept, ...request) =>
      readOutcome(await askSource(context, "POST rest-digest", request, kept)),
  };
}

function step(name: StepName, directory: string): string[] {
  return [...ownProgram("precopy"), name, directory];
}
