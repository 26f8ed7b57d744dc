import { json } from "node:stream/consumers";
import type { PostDockerVolumes } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import type { FeatureContext } from "../feature.js";
import { volumesInDocker } from "./docker-containers.js";

const LOCAL_ROUTE = "POST /flotilla/v1/local/docker-volumes";
const RESPONSE_MS = 3_000;

const RequestSchema = v.strictObject({
  machine: v.string(),
  names: v.pipe(v.array(v.string()), v.maxLength(1_000)),
});

/** Adds the routes by which `up` learns that Docker has a volume which it would create empty. */
export function dockerVolumeRoutes(router: Router, { machineId, peers }: FeatureContext): void {
  router
    .on("POST /flotilla/v1/docker-volumes", async ({ request, response, signal }) => {
      const body = checked(RequestSchema, await readJson(request));
      const forwarded = { route: LOCAL_ROUTE, body, signal, timeoutMs: RESPONSE_MS } as const;
      const names =
        body.machine === machineId
          ? await findVolumes(body)
          : ((await json(await peers.open(body.machine, forwarded))) as string[]);
      sendJson(response, 200, names);
    })
    .on(LOCAL_ROUTE, async ({ request, response }) => {
      sendJson(response, 200, await findVolumes(checked(RequestSchema, await readJson(request))));
    });
}

async function findVolumes({ names }: PostDockerVolumes): Promise<string[]> {
  const existing = new Set(await volumesInDocker());
  return names.filter((name) => existing.has(name));
}
