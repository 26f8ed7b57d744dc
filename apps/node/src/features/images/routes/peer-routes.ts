import { open } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { readOutcome } from "@flotilla/client/internal";
import { splitUpload } from "../../../api/job-stream.js";
import type { Peers } from "../../../api/peers.js";
import { numberOption } from "../../../api/query.js";
import { type Call, inTime, type Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { DistantAccess } from "../distant-access.js";
import type { JobOptions } from "../jobs.js";
import type { LocalImages } from "../local-images.js";
import type { MachineHandlers, MachineJobs, RunOnMachine } from "../machine-jobs.js";
import { imageUsers } from "../pins.js";
import { displayName, isDigest } from "../references.js";
import { respondWithJob } from "./image-routes.js";

/** The parts that machines need to exchange images and jobs. */
export interface PeerOptions {
  readonly view: ClusterView;
  readonly machineId: string;
  readonly peers: Peers;
  readonly local: LocalImages;
  readonly handlers: MachineHandlers;
  readonly access: DistantAccess;
}

/** A job for another machine, which first catches up with the sender's view. */
interface JobMessage {
  readonly type: keyof MachineJobs;
  readonly revision: number;
  readonly body: never;
}

/** A machine that is busy with an image may be slow to respond. */
const RESPONSE_MS = 20_000;
const CHUNK_BYTES = 256 * 1024;

/** Adds the routes that other machines, and this machine's image service, call. */
export function imagePeerRoutes(router: Router, options: PeerOptions): void {
  const { view, peers, handlers, access } = options;
  router
    .on("GET /flotilla/v1/local/images/blobs/:digest", (call) => sendBlob(call, options), {
      workers: true,
    })
    .on("GET /flotilla/v1/local/images/relay/:machine/:digest", async (call) => {
      const { parameters, query, response, signal } = call;
      const path = `blobs/${digestOf(call)}?offset=${numberOption(query, "offset") ?? 0}`;
      const route = `GET /flotilla/v1/local/images/${path}` as const;
      const request = { route, signal, timeoutMs: RESPONSE_MS, keepAlive: true };
      await pipeline(await peers.open(parameters["machine"] ?? "", request), response);
    })
    .on(
      "POST /flotilla/v1/local/images/fetch/:digest",
      (call) =>
        respondWithJob(call, async (job) => {
          const digest = digestOf(call);
          // A worker cannot use the cluster's logins for anything but the cluster's own images.
          if (!view.records.image.has(digest) && !imageUsers(view).has(digest)) {
            throw new NodeError("not-found", `Flotilla has no image ${displayName(digest)}`);
          }
          await access.check(call.caller.machineId, digest);
          return handlers.hold({ digest }, job);
        }),
      { workers: true },
    )
    .on("POST /flotilla/v1/local/images/jobs", (call) =>
      respondWithJob(call, async (job) => {
        const { head, upload } = await inTime(call.request, splitUpload(call.request));
        const { type, revision, body } = head as JobMessage;
        if (!Object.hasOwn(handlers, type)) {
          throw new NodeError("bad-request", `this version of flotillad cannot run "${type}" jobs`);
        }
        await view.reaches(revision);
        return handlers[type](body, type === "build" ? { ...job, upload } : job);
      }),
    );
}

/** Returns a function that runs a job on this or another machine. */
export function machineRunner(options: PeerOptions): RunOnMachine {
  const run = ungrantedRunner(options);
  return (machine, type, body, job) => {
    const work = () => run(machine, type, body, job);
    if (type !== "hold") return work();
    return options.access.whileGranted(
      machine,
      (body as MachineJobs["hold"]["takes"]).digest,
      work,
    );
  };
}

function ungrantedRunner({ view, machineId, peers, handlers }: PeerOptions): RunOnMachine {
  return async (machine, type, body, { signal, upload, onProgress }) => {
    if (machine === machineId) return handlers[type](body, { signal, upload, onProgress });
    const response = await peers.open(machine, {
      route: "POST /flotilla/v1/local/images/jobs",
      body: { type, body, revision: type === "collect" ? view.revision : view.lastChange },
      upload,
      timeoutMs: RESPONSE_MS,
      ...(signal && { signal }),
    });
    return readOutcome(response, onProgress);
  };
}

/** Asks the leading manager to pull an image with the cluster's login. Returns its machine ID. */
export async function askLeaderToPull(
  { view, peers }: Pick<PeerOptions, "view" | "peers">,
  digest: string,
  { signal, onProgress }: JobOptions,
): Promise<string> {
  const leader = view.engine?.value ?? "";
  const route = `POST /flotilla/v1/local/images/fetch/${digest}` as const;
  const request = { route, timeoutMs: RESPONSE_MS, ...(signal && { signal }) };
  await readOutcome(await peers.open(leader, request), onProgress);
  return leader;
}

function digestOf({ parameters }: Call): string {
  const digest = parameters["digest"] ?? "";
  if (isDigest(digest)) return digest;
  throw new NodeError("bad-request", `invalid digest ${JSON.stringify(digest)}`);
}

async function sendBlob(call: Call, { local, access }: PeerOptions): Promise<void> {
  const digest = digestOf(call);
  await access.check(call.caller.machineId, digest);
  const start = numberOption(call.query, "offset") ?? 0;
  // `pipeline` leaves the file open if the peer has gone, and Node exits when it collects such a file.
  await using file = await open(local.blobPath(digest)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
    throw new NodeError("not-found", `blob ${displayName(digest)} is not on this machine`);
  });
  call.response.writeHead(200, { "content-type": "application/octet-stream" });
  await pipeline(file.createReadStream({ start, highWaterMark: CHUNK_BYTES }), call.response);
}
