// A `pre_start` hook is a job that its service waits for. As under Docker Compose, all hooks of a service
// run whenever it keeps none of its running containers, whichever request causes that.
import type { UnitDefinition } from "@flotilla/units/internal";
import { factsOf } from "../../../state/units/definitions.js";
import type { ProjectUnit } from "./project-reader.js";
import { isLive, type ProjectState } from "./project-state.js";
import { deploysNewVersion, type ServiceChange } from "./service-change.js";
import type { Wanted } from "./wanted.js";

/** The effects of the `pre_start` hooks on an `up` or a rollback. */
export interface PreStartPlan {
  /** The hooks that run again, although they have completed and their files are the same. */
  readonly due: readonly string[];
  /** The containers that stop first, because a due hook can write to their files. */
  readonly interrupted: readonly ProjectUnit[];
}

/** The plan of a request that runs no hook. */
export const NO_PRE_START: PreStartPlan = { due: [], interrupted: [] };

/** Returns the service that has this unit as a `pre_start` hook, if any. */
export function hookedService({
  definition,
}: {
  readonly definition: UnitDefinition;
}): string | undefined {
  return factsOf(definition).composeSection?.preStartOf;
}

/** Finds the due hooks, given the changes that the services would have without them. */
export function planPreStart(changes: readonly ServiceChange[], state: ProjectState): PreStartPlan {
  // If one hook of a service runs, all of them do.
  const starting = changes.flatMap((change) => {
    const services = startingServices(change, state);
    return services.map((service) => hookedService(change.wanted) ?? service);
  });
  const hooks = changes.filter(({ wanted }) => starting.includes(hookedService(wanted) ?? ""));
  const due = hooks.filter(({ plan }) => plan.action === "none").map(({ plan }) => plan.service);

  // Only a service that the request starts again may be stopped.
  const launched = changes
    .filter(({ wanted }) => wanted.desired === undefined)
    .flatMap(({ wanted }) => wanted.members.map(({ service }) => service));
  const endangered = hooks
    .map(({ wanted }) => wanted)
    .filter(canWrite)
    .map(hookedService);
  const interrupted = state.units
    .filter(({ service }) => endangered.includes(service) && launched.includes(service))
    .filter((unit) => unit.role === "container" && isLive(unit));
  return { due, interrupted };
}

/** Tells whether a container of a service runs, or is about to. */
export function hasLiveContainer(service: string, { units }: ProjectState): boolean {
  return units.some(
    (unit) => unit.service === service && unit.role === "container" && isLive(unit),
  );
}

/** Returns the members whose containers are all new after a change, or have all been at rest. */
function startingServices(
  { wanted, plan, inactive }: ServiceChange,
  state: ProjectState,
): string[] {
  // With given states, a stopped service gets its hooks at its start.
  if (wanted.instances.length === 0 || wanted.desired !== undefined) return [];
  const services = wanted.members
    .map(({ service }) => service)
    .filter((service) => !inactive.includes(service));
  if (deploysNewVersion(plan)) return services;
  if (plan.add.length + plan.start.length === 0) return [];
  return services.filter((service) => !hasLiveContainer(service, state));
}

function canWrite({ model: { container } }: Wanted): boolean {
  const mounts = [...(container?.volumes ?? []), ...(container?.shares ?? [])];
  return mounts.some(({ readOnly }) => !readOnly);
}
