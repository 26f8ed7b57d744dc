/** The cluster's setting, which applies to all Compose services that have none of their own. */

import { type AutoUpdate, readAutoUpdate } from "@flotilla/units/internal";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureContext } from "../feature.js";

const NAME = "cluster";

const SettingsSchema = v.strictObject({
  schedule: v.exactOptional(v.pipe(v.string(), v.maxLength(512))),
});

/** Returns the cluster's setting, unless it is off. */
export function clusterSetting(view: ClusterView): AutoUpdate | undefined {
  const schedule = view.records.autoUpdateSettings.get(NAME)?.value.schedule;
  const setting = schedule === undefined ? undefined : readAutoUpdate(schedule);
  return setting && "calendar" in setting ? setting : undefined;
}

/** Adds the routes that read and replace the cluster's setting. */
export function settingsRoutes(
  router: Router,
  { store, keys, view }: Pick<FeatureContext, "store" | "keys" | "view">,
): void {
  router
    .on("GET /flotilla/v1/auto-update", async ({ response }) => {
      await view.refresh();
      sendJson(response, 200, view.records.autoUpdateSettings.get(NAME)?.value ?? {});
    })
    .on("PUT /flotilla/v1/auto-update", async ({ request, response }) => {
      const { schedule } = checked(SettingsSchema, await readJson(request));
      const settings = schedule === undefined ? {} : { schedule: normalized(schedule) };
      const record = encodeRecord("autoUpdateSettings", settings);
      await store.put(keys.of("autoUpdateSettings", NAME), record);
      response.writeHead(204).end();
    });
}

/** Returns a schedule as it is stored. Throws NodeError if it is invalid. */
function normalized(schedule: string): string {
  const setting = readAutoUpdate(schedule);
  if ("message" in setting) {
    throw new NodeError("bad-request", `schedule: ${setting.message}`, { hint: setting.hint });
  }
  return setting.notify ? `notify ${setting.calendar}` : setting.calendar;
}
