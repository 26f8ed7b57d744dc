import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { PostUploadWrites, UploadWrites } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import type { FeatureContext } from "../feature.js";
import { UPLOADS_DIRECTORY } from "../projects/index.js";
import { entriesOf, runProgram } from "../volumes/index.js";
import HASH_WRITTEN from "./hash-written.sh?raw";

const LOCAL_ROUTE = "POST /flotilla/v1/local/upload-writes";
const FILES_MAX = 1_000;
/** Hashing a large cache takes a while. */
const RESPONSE_MS = 120_000;

const RequestSchema = v.strictObject({
  machine: v.string(),
  uploads: v.pipe(v.array(v.string()), v.maxLength(1_000)),
});

/** Adds the routes that list what containers have written to their copies of uploads. */
export function uploadWriteRoutes(router: Router, { machineId, peers }: FeatureContext): void {
  const bodyOf = async ({ request }: Pick<Call, "request">): Promise<PostUploadWrites> =>
    checked(RequestSchema, await readJson(request));
  router
    .on("POST /flotilla/v1/upload-writes", async (call) => {
      const [body, { signal }] = [await bodyOf(call), call];
      const request = { route: LOCAL_ROUTE, body, signal, timeoutMs: RESPONSE_MS } as const;
      const writes =
        body.machine === machineId
          ? await findWrites(body.uploads, signal)
          : ((await json(await peers.open(body.machine, request))) as UploadWrites[]);
      sendJson(call.response, 200, writes);
    })
    .on(LOCAL_ROUTE, async (call) => {
      sendJson(call.response, 200, await findWrites((await bodyOf(call)).uploads, call.signal));
    });
}

async function findWrites(
  uploads: readonly string[],
  signal: AbortSignal,
): Promise<UploadWrites[]> {
  const found: UploadWrites[] = [];
  for (const name of (await entriesOf(UPLOADS_DIRECTORY)).sort()) {
    const upload = name.replace(/@[^.]+\./, "@.");
    if (!uploads.includes(upload)) continue;
    const directory = join(UPLOADS_DIRECTORY, name);
    const output = await runProgram(["sh", "-c", HASH_WRITTEN, directory, `${FILES_MAX}`], signal);
    const files = [...output.matchAll(/([0-9a-f]{64}) {2}content\/?([^\0]*)/g)].map(
      ([, sha256 = "", path = ""]) => ({ path, sha256 }),
    );
    if (files.length > 0) found.push({ upload, directory, files });
  }
  return found;
}

/** Lists the copies in an upload's directory that a container has written to, also those that were set aside. */
export async function writtenCopiesIn(directory: string, signal: AbortSignal): Promise<string[]> {
  const entries = await entriesOf(directory);
  const setAside = entries.filter((name) => name.startsWith("previous."));
  const copies = setAside.map((name) => join(directory, name));
  if (!entries.includes("content") || !entries.includes("version")) return copies;

  const content = join(directory, "content");
  const findWritten = ["find", content, "-cnewer", join(directory, "version"), "-print", "-quit"];
  const isWritten = (await runProgram(findWritten, signal)) !== "";
  return isWritten ? [content, ...copies] : copies;
}
