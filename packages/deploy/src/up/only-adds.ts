// `compose run` creates a missing dependency from files that may not be the deployed ones. That must leave
// all deployed services and their data as they are.
import type { Client } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { DeployError } from "../errors.js";
import type { ProjectPlan } from "./project-plan.js";

/** Throws unless a plan only creates and starts services. */
export async function requireOnlyAdditions(
  api: Pick<Client, "volumes">,
  { services, binds }: Pick<ProjectPlan, "services" | "binds">,
): Promise<void> {
  // Another deployment may have created the service since it was found missing.
  const changed = services.find(({ action }) => !isOneOf(action, ["create", "start", "none"]));
  if (changed !== undefined) {
    const message = `cannot create ${changed.service}: it is deployed, and differs from these files`;
    throw new DeployError("unit-differs", message, {
      hint: "run the command again to use the deployed version",
    });
  }

  const moving = binds.filter(({ relocation, relinkedUnits }) => relocation || relinkedUnits);
  const volumes = moving.length > 0 ? await api.volumes.list() : [];
  const mounted = moving.find((bind) =>
    volumes.some(({ name, units }) => name === bind.volume && units.length > 0),
  );
  if (mounted !== undefined) {
    const cause = `these files would move the data of ${mounted.shown}, which deployed services mount`;
    const created = services.flatMap(({ service, action }) => (action === "create" ? service : []));
    throw new DeployError("data-conflict", `cannot create ${created.join(", ")}: ${cause}`, {
      hint: "if the files are right, run flotilla compose up first",
    });
  }
}
