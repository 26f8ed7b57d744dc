import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { PostUploadWrites, UploadWrites } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { instancesOf } from "../../../state/units/instances.js";
import type { FeatureContext } from "../../feature.js";
import { UPLOADS_DIRECTORY } from "../../projects/index.js";
import { entriesOf } from "../../volumes/index.js";
import { UploadCopy } from "./upload-copy.js";

const LOCAL_ROUTE = "POST /flotilla/v1/local/upload-writes";
/** Hashing a large cache takes a while. */
const RESPONSE_MS = 120_000;

const RequestSchema = v.strictObject({
  machine: v.string(),
  uploads: v.pipe(v.array(v.string()), v.maxLength(1_000)),
});

/** Adds the routes that list what containers have written to their copies of uploads. */
export function uploadWriteRoutes(router: Router, context: FeatureContext): void {
  const { machineId, peers } = context;
  const bodyOf = async ({ request }: Pick<Call, "request">): Promise<PostUploadWrites> =>
    checked(RequestSchema, await readJson(request));
  router
    .on("POST /flotilla/v1/upload-writes", async (call) => {
      const [body, { signal }] = [await bodyOf(call), call];
      const request = { route: LOCAL_ROUTE, body, signal, timeoutMs: RESPONSE_MS } as const;
      const writes =
        body.machine === machineId
          ? await findWrites(context, body.uploads, signal)
          : ((await json(await peers.open(body.machine, request))) as UploadWrites[]);
      sendJson(call.response, 200, writes);
    })
    .on(LOCAL_ROUTE, async (call) => {
      sendJson(
        call.response,
        200,
        await findWrites(context, (await bodyOf(call)).uploads, call.signal),
      );
    });
}

async function findWrites(
  context: FeatureContext,
  uploads: readonly string[],
  signal: AbortSignal,
): Promise<UploadWrites[]> {
  const found: UploadWrites[] = [];
  for (const name of (await entriesOf(UPLOADS_DIRECTORY)).sort()) {
    const upload = name.replace(/@[^.]+\./, "@.");
    const unit = /^.*?\.service(?=\.)/.exec(name)?.[0] ?? "";
    if (!uploads.includes(upload) || !mayStartHere(context, unit)) continue;

    const directory = join(UPLOADS_DIRECTORY, name);
    const files = await new UploadCopy(directory).writes(signal);
    if (files.length > 0) found.push({ upload, directory, files, unit });
  }
  return found;
}

/** A deployment does not touch the copy of a container that has moved, or of a replica that was removed. */
function mayStartHere({ view, machineId }: FeatureContext, unit: string): boolean {
  if (view.units.has(unit))
    return (view.schedule.get(unit)?.value.machine ?? machineId) === machineId;
  return instancesOf(unit.replace(/@[^.]+\./, "@."), view).length === 0;
}
