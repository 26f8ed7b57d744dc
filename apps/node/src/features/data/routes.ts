import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { type Router, readJson } from "../../api/router.js";
import { targetMachine } from "../volumes/index.js";
import type { PlaceReports } from "./place-reports.js";
import { refuseSecondOwner } from "./sharing.js";
import type { Known } from "./uses.js";

const PATHS_MAX = 1_000;

const OwnPathsSchema = v.strictObject({
  project: v.string(),
  machine: v.string(),
  paths: v.pipe(
    v.array(v.pipe(v.string(), v.regex(/^\/[^\0]{0,4000}$/, "expected an absolute path"))),
    v.maxLength(PATHS_MAX),
  ),
});

/** Adds the public route of the data layer. */
export function dataRoutes(router: Router, known: Known, places: PlaceReports): void {
  router.on(
    "POST /flotilla/v1/own-paths/check",
    async ({ request, response }) => {
      const { project, paths, ...body } = checked(OwnPathsSchema, await readJson(request));
      await known.view.refresh();
      const machine = targetMachine(known, body.machine);
      // The folder may have been renamed a moment ago.
      await places.refresh([machine], { onlyPaths: true });
      for (const path of paths) refuseSecondOwner(known, project, machine, path);
      response.writeHead(204).end();
    },
    { manager: true },
  );
}
