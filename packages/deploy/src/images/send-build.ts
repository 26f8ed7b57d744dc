import { createHash, randomUUID } from "node:crypto";
import { readdir, readFile, rm, stat } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { type Client, ClientError, type ImageInfo, type PostBuild } from "@flotilla/client";
import { repeatIfInterrupted } from "@flotilla/client/internal";
import {
  type LocalContextOptions,
  packChanges,
  type UploadedContext,
} from "@flotilla/image/build/context";
import { replaceFile } from "@flotilla/internal/node";
import { callOptions, type Environment } from "../context.js";
import type { TransferObserver } from "../transfer.js";

/** The builder keeps an unused context for as long. */
const UNUSED_MS_MAX = 7 * 24 * 3600 * 1000;

/** The parts of a build from a local directory. */
export interface LocalBuild {
  readonly body: PostBuild;
  readonly source: LocalContextOptions;
  readonly environment: Environment;
  readonly progress: TransferObserver;
  /** The Compose project that builds the image. */
  readonly project?: string | undefined;
  /** The ID of the deployment that the image is for. */
  readonly deployment?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Builds an image, and sends only the files that have changed since the last build of its context. A build
 * ends with its connection, so it is repeated if that is lost. Its finished steps are in the cache.
 */
export async function sendBuild(api: Client, build: LocalBuild): Promise<ImageInfo[]> {
  const { body, source, environment, progress, project, deployment, signal } = build;
  const options = {
    onProgress: progress.onProgress,
    ...(project && { project }),
    ...(deployment && { deployment }),
    ...(signal && { signal }),
  };
  const send = (request: PostBuild, tar: AsyncIterable<Uint8Array>): Promise<ImageInfo[]> =>
    api.images.build(request, progress.count(tar), options);
  const file = recordPath(source, environment);
  async function sendChanges(
    previous: UploadedContext | undefined,
    onlyUsed: boolean,
  ): Promise<ImageInfo[]> {
    const { contextCache, tar, uploaded } = await packChanges({ ...source, onlyUsed }, previous);
    // A failed build leaves its context behind too. If it does not, the next one finds that out.
    const saved = uploaded && writeRecord(file, uploaded).catch(() => undefined);
    try {
      return await send({ ...body, contextCache }, tar);
    } catch (error) {
      if (!ClientError.is(error)) throw error;
      await saved;
      if (error.code === "context-not-cached" && previous) return sendChanges(undefined, onlyUsed);
      if (error.code === "context-incomplete" && contextCache.isPartial)
        return sendChanges(undefined, false);
      throw error;
    } finally {
      await saved;
    }
  }
  let attempts = 0;
  async function attempt(): Promise<ImageInfo[]> {
    if (++attempts === 2) {
      await progress.onProgress({ type: "status", text: "Lost the connection; building again" });
    }
    return sendChanges(body.noCache ? undefined : await readRecord(file), true);
  }
  return repeatIfInterrupted(attempt, callOptions({ signal }));
}

function recordPath(source: LocalContextOptions, environment: Environment): string {
  const { directory, dockerfile, contexts = {} } = source;
  // A Dockerfile may have an ignore file of its own.
  const key = [resolve(directory), typeof dockerfile === "string" && resolve(dockerfile), contexts];
  const home = environment["XDG_CACHE_HOME"] || join(environment["HOME"] || homedir(), ".cache");
  const name = createHash("sha256").update(JSON.stringify(key)).digest("hex");
  return join(home, "flotilla", "build-contexts", `${name}.json`);
}

async function readRecord(file: string): Promise<UploadedContext | undefined> {
  try {
    const record = JSON.parse(await readFile(file, "utf8")) as UploadedContext;
    const isWhole = typeof record.id === "string" && record.paths.length === record.stamps.length;
    return isWhole ? record : undefined;
  } catch {
    return undefined;
  }
}

/** Also removes old records, such as those of a CI job's temporary directories. */
async function writeRecord(file: string, record: UploadedContext): Promise<void> {
  const directory = dirname(file);
  const temporary = join(directory, randomUUID());
  const options = { mode: 0o666, directoryMode: 0o700, temporary, isDurable: false };
  await replaceFile(file, JSON.stringify(record), options);
  for (const name of await readdir(directory)) {
    const { mtimeMs } = await stat(join(directory, name));
    if (Date.now() - mtimeMs > UNUSED_MS_MAX) await rm(join(directory, name));
  }
}
