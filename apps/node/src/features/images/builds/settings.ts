import type { BuildSettings } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import { encodeRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import { BUILD_NETWORKS } from "../records.js";

type Parts = Pick<FeatureContext, "store" | "keys" | "view">;

const NAME = "cluster";
const Settings = v.strictObject({ network: v.picklist(BUILD_NETWORKS) });

/** Returns the cluster's defaults for builds, including a change that another manager just made. */
export async function readBuildSettings({ store, keys, view }: Parts): Promise<BuildSettings> {
  const [stored] = (await store.range(keys.of("buildSettings", NAME))).kvs;
  if (stored === undefined) return { network: "bridge" };
  await view.reaches(stored.modRevision);
  // A record that cannot be read may have asked for less than the default.
  return { network: view.records.buildSettings.get(NAME)?.value.network ?? "private" };
}

/** Adds the routes that read and change those defaults. */
export function buildSettingsRoutes(router: Router, parts: Parts): void {
  const { store, keys } = parts;
  router
    .on("GET /flotilla/v1/build-settings", async ({ response }) => {
      sendJson(response, 200, await readBuildSettings(parts));
    })
    .on("PUT /flotilla/v1/build-settings", async ({ request, response }) => {
      const { network } = checked(Settings, await readJson(request));
      const key = keys.of("buildSettings", NAME);
      if (network === "bridge") await store.delete(key);
      else await store.put(key, encodeRecord("buildSettings", { network }));
      response.writeHead(204).end();
    });
}
