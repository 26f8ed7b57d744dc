import type { UnitDefinition } from "@flotilla/units/internal";
import { factsOf } from "../../../state/units/definitions.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { isThere, unchanged } from "../../../state/writes/registry.js";
import { isTimer } from "../plan/names.js";
import { putOps } from "../plan/put-ops.js";
import type { Admitted } from "./handlers/handler.js";
import type { Parts } from "./parts.js";

/**
 * Returns the writes that submit new services without starting them, so that volumes are placed knowing
 * all their users, and a service shows as created while it waits.
 */
export function newServiceWrites(
  { stored: { id, key }, program: { tasks, files } }: Admitted,
  { keys, view }: Pick<Parts, "keys" | "view">,
): GuardedWrite[] {
  // A new service may take over the name or the routes of one that is removed first. If any is
  // removed, only the services with mounts are submitted early.
  const removesUnits = tasks.flatMap(({ steps }) => steps).some(({ type }) => type === "destroy");
  return tasks
    .filter(({ action }) => action === "create")
    .flatMap(({ steps }) => steps.flatMap((step) => (step.type === "put" ? step : [])))
    .filter(({ file = "" }) => file !== "" && !isTimer(file))
    .filter(({ file = "" }) => !removesUnits || mountsData(files[file]))
    .flatMap(({ units, file = "" }) =>
      units.map((unit) => ({
        compare: [isThere(key), unchanged(keys.unit(unit), 0)],
        success: putOps(
          unit,
          { desired: "inactive", file },
          { keys, view, files, id, cause: "deploy" },
        ),
      })),
    );
}

/** Tells whether a container or pod mounts a volume or a path of its machine. */
function mountsData(definition: UnitDefinition | undefined): boolean {
  const model = definition && factsOf(definition).model;
  const { volumes = [], binds = [] } = model?.pod ?? model?.container ?? {};
  return volumes.length > 0 || binds.length > 0;
}
