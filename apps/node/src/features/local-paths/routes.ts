import { json } from "node:stream/consumers";
import type { PathEdit } from "@flotilla/client";
import { sendJson } from "../../api/http-errors.js";
import type { Router } from "../../api/router.js";
import { limited } from "../../limited.js";
import type { FeatureContext } from "../feature.js";
import { declarationOf, nameOf, type Projects, treatedMounts } from "../projects/index.js";
import type { EditTracker } from "./edits.js";
import { containersInPlace } from "./in-place.js";
import { recordedOverrides } from "./overrides.js";

const EDITS_ROUTE = "GET /flotilla/v1/local/path-edits";
const EDITS_MS = 5_000;

/** Adds the route that describes a project's local paths, and the one with which it asks other machines. */
export function projectPathRoutes(
  router: Router,
  { view, models, peers, machineId }: FeatureContext,
  ownership: Projects["ownership"],
  tracker: EditTracker,
): void {
  async function editsOn(
    machine: string,
    project: string,
    signal: AbortSignal,
  ): Promise<PathEdit[]> {
    if (machine === machineId) return tracker.list(project);
    try {
      const route = `${EDITS_ROUTE}/${project}` as const;
      const response = await peers.open(machine, { route, signal: limited(signal, EDITS_MS) });
      return (await json(response)) as PathEdit[];
    } catch {
      // A machine that does not answer must not block the project's other services.
      return [];
    }
  }

  router.on("GET /flotilla/v1/projects/:name/paths", async (call) => {
    const project = nameOf(call);
    await view.refresh();

    const machines = [...view.machines.keys()].filter((machine) =>
      containersInPlace(view, models, machine).some((container) => container.project === project),
    );
    const edits = await Promise.all(machines.map((id) => editsOn(id, project, call.signal)));

    const declaration = declarationOf(project, { view, models, ownership });
    sendJson(call.response, 200, {
      mounts: treatedMounts(declaration),
      storedFiles: declaration.applied.services.flatMap((service) => service.storedFiles),
      overrides: recordedOverrides(view, project),
      edits: edits.flat(),
    });
  });

  router.on(`${EDITS_ROUTE}/:name`, async (call) => {
    sendJson(call.response, 200, await tracker.list(nameOf(call)));
  });
}
