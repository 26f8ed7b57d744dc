import { pipeline } from "node:stream/promises";
import type { ImageDetail } from "@flotilla/client";
import { normalizeRegistry } from "@flotilla/image/reference";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { bodyOf, splitUpload, streamJob } from "../../../api/job-stream.js";
import type { JobResponse } from "../../../api/responses.js";
import { type Call, type Handler, inTime, type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { toNodeError } from "../../../job-error.js";
import { isProjectName } from "../../projects/index.js";
import type { Catalog, FoundImage } from "../catalog.js";
import type { CatalogWriter } from "../catalog-writer.js";
import type { ClusterImages } from "../cluster-images.js";
import type { ImageService } from "../image-service.js";
import type { ImageDescription, JobOptions } from "../jobs.js";
import type { LocalImages } from "../local-images.js";
import type { Logins } from "../logins.js";
import type { ImagesOf } from "../project-images.js";
import { canonical, canonicalTag } from "../references.js";
import { whileReserved } from "./reservation.js";
import { BODIES } from "./schemas.js";

/** The parts that the image routes depend on. */
export interface ImageRoutesOptions {
  readonly catalog: Catalog;
  readonly writer: CatalogWriter;
  readonly cluster: ClusterImages;
  readonly local: LocalImages;
  readonly service: ImageService;
  readonly logins: Logins;
  readonly imagesOf: ImagesOf;
}

/** Wraps a handler so that a failed job gives a fitting HTTP status. */
export function withStatus<R>(handler: (call: Call<R>) => Promise<void>): Handler<R> {
  return (call) => handler(call).catch((error: unknown) => Promise.reject(toNodeError(error)));
}

/** Responds with a job's progress and result. The job is aborted if the client disconnects. */
export function respondWithJob<T>(
  { response, signal }: { readonly response: JobResponse<T>; readonly signal: AbortSignal },
  work: (options: JobOptions) => Promise<NoInfer<T>>,
): Promise<void> {
  return streamJob(response, (onProgress) => work({ signal, onProgress }));
}

/** Adds the routes that list, read and export images. */
export function imageReadRoutes(router: Router, options: ImageRoutesOptions): void {
  const { catalog, writer, local, service, logins, imagesOf } = options;
  const catalogOf = (caller: Call["caller"]) => imagesOf(caller) ?? catalog;

  /** Without the store, the last known view is used. */
  async function find(name: string, caller: Call["caller"]): Promise<FoundImage> {
    await writer.catchUp().catch(() => undefined);
    return catalogOf(caller).find(name);
  }

  async function describe({
    parameters,
    signal,
    caller,
  }: Call): Promise<[string, ImageDescription]> {
    const image = await local.locate((await find(parameters["reference"] ?? "", caller)).digest);
    const credentials = await logins.for(image.origin);
    return [image.digest, await service.run("describe", { image, credentials }, { signal })];
  }

  async function exportImages({ query, response, signal, caller }: Call): Promise<void> {
    const tagsByDigest = new Map<string, string[]>();
    for (const name of new Set((query.get("images") ?? "").split(","))) {
      const { digest, tag } = await find(name, caller);
      const tags = tagsByDigest.getOrInsert(digest, []);
      if (tag) tags.push(tag);
    }
    for (const digest of tagsByDigest.keys()) await local.keep(digest, { signal });
    const entries = [...tagsByDigest].map(([image, tags]) => ({ image, tags }));
    await service.export(entries, signal, (archive) =>
      pipeline(archive, response.writeHead(200, { "content-type": "application/x-tar" })),
    );
  }

  async function exportAci({ query, response, signal, caller }: Call): Promise<void> {
    const name = query.get("image") ?? "";
    const { digest, tag: reference } = await find(name, caller);
    if (reference === undefined) {
      throw new NodeError("bad-request", `cannot save ${name} as an ACI: it is not a tag`, {
        hint: `flotilla image tag ${name} aci://NAME:VERSION`,
      });
    }
    await local.keep(digest, { signal });
    await service.export({ digest, reference }, signal, (archive) =>
      pipeline(archive, response.writeHead(200, { "content-type": "application/octet-stream" })),
    );
  }

  router
    .on("GET /flotilla/v1/aci", withStatus(exportAci))
    .on("GET /flotilla/v1/images", (call) => {
      const project = projectOf(call);
      const images =
        project === undefined ? catalogOf(call.caller).list() : catalog.listFor(project);
      sendJson(call.response, 200, images);
    })
    .on("GET /flotilla/v1/image-archive", withStatus(exportImages))
    .on(
      "GET /flotilla/v1/images/:reference",
      withStatus(async (call) => {
        const [digest, { history: _, ...description }] = await describe(call);
        const detail: ImageDetail = { ...catalogOf(call.caller).info(digest), ...description };
        sendJson(call.response, 200, detail);
      }),
    )
    .on(
      "GET /flotilla/v1/images/:reference/history",
      withStatus(async (call) => sendJson(call.response, 200, (await describe(call))[1].history)),
    );
}

/** Adds the routes that change the cluster's images and logins. */
export function imageWriteRoutes(
  router: Router,
  options: ImageRoutesOptions & Parameters<typeof whileReserved>[1],
): void {
  const { catalog, writer, cluster, service, logins, imagesOf } = options;
  router
    .on("POST /flotilla/v1/images/pull", async (call) => {
      const body = checked(BODIES.pull, await readJson(call.request));
      const project = projectOf(call);
      await respondWithJob(call, (job) =>
        whileReserved(call, options, (reserved) =>
          cluster.pull(body, { ...job, ...reserved, project, own: imagesOf(call.caller) }),
        ),
      );
    })
    .on("POST /flotilla/v1/images/push", async (call) => {
      const body = checked(BODIES.push, await readJson(call.request));
      const project = projectOf(call);
      await respondWithJob(call, (job) => cluster.push(body, { ...job, project }));
    })
    .on("POST /flotilla/v1/images/load", (call) =>
      respondWithJob(call, (job) => cluster.load({ ...job, upload: bodyOf(call.request) })),
    )
    .on("POST /flotilla/v1/images/build", (call) =>
      respondWithJob(call, async (job) => {
        const { head, upload } = await inTime(call.request, splitUpload(call.request));
        const body = checked(BODIES.build, head);
        const more = { upload, project: projectOf(call), own: imagesOf(call.caller) };
        return whileReserved(call, options, (reserved) =>
          cluster.build(body, { ...job, ...more, ...reserved }),
        );
      }),
    )
    .on("POST /flotilla/v1/aci", (call) =>
      respondWithJob(call, async (job) => {
        const { head, upload } = await inTime(call.request, splitUpload(call.request));
        return cluster.loadAci(checked(BODIES.aci, head), { ...job, upload });
      }),
    )
    .on("POST /flotilla/v1/images/tag", async (call) => {
      const { request, response, caller } = call;
      const { source, target, built } = checked(BODIES.tag, await readJson(request));
      const project = projectOf(call);
      const tag = project === undefined ? canonicalTag(target) : canonical(target);
      await writer.catchUp();
      const own = imagesOf(caller);
      const { digest } = (own ?? catalog).find(source);
      await own?.reserve([tag]);
      // Other projects may run the same image, so a limited caller cannot mark it.
      if (built && !own) await writer.markBuilt(digest);
      if (own) await own.tag(digest, [tag]);
      else if (project !== undefined) await writer.tagInProject(digest, tag, project);
      else await writer.use(digest, tag);
      sendJson(response, 200, (own ?? catalog).info(digest));
    })
    .on("DELETE /flotilla/v1/images/:reference", (call) =>
      respondWithJob(call, (job) => {
        const name = call.parameters["reference"] ?? "";
        return imagesOf(call.caller)?.remove(name) ?? cluster.remove(name, job);
      }),
    )
    .on("POST /flotilla/v1/images/prune", async (call) => {
      const { all = false } = checked(BODIES.prune, await readJson(call.request));
      await respondWithJob(call, (job) => cluster.prune(all, job));
    })
    .on(
      "PUT /flotilla/v1/image-logins/:registry",
      withStatus(async (call) => {
        const registry = registryOf(call);
        const credentials = checked(BODIES.login, await readJson(call.request));
        const request = { registry, credentials, cas: logins.cas() };
        await service.run("login", request, { signal: call.signal });
        await logins.put(registry, credentials);
        call.response.writeHead(204).end();
      }),
    )
    .on(
      "PUT /flotilla/v1/image-logins/:registry/ca",
      withStatus(async (call) => {
        const registry = registryOf(call);
        const request = { registry, ...checked(BODIES.ca, await readJson(call.request)) };
        await logins.putCa(
          registry,
          await service.run("checkCa", request, { signal: call.signal }),
        );
        call.response.writeHead(204).end();
      }),
    )
    .on("DELETE /flotilla/v1/image-logins/:registry", async (call) => {
      await logins.delete(registryOf(call));
      call.response.writeHead(204).end();
    });
}

/** Returns the Compose project that a call acts for. A limited caller always acts for its own. */
function projectOf({ query, caller }: Call): string | undefined {
  const project = caller.project === undefined ? (query.get("project") ?? undefined) : undefined;
  if (project === undefined || isProjectName(project)) return project;
  throw new NodeError("bad-request", `project: ${JSON.stringify(project)} is not a project name`);
}

function registryOf({ parameters }: Call): string {
  const registry = normalizeRegistry(parameters["registry"] ?? "");
  if (registry !== undefined) return registry;
  throw new NodeError("bad-request", "the registry must be HOST or HOST:PORT");
}
