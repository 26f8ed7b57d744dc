import type { KilledContainer, KillRequest } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { desireOp, isThere } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { declarationOf, type Projects, withSourceScope } from "../../projects/index.js";
import { planKill } from "../plan/plan-kill.js";
import type { ProjectReader } from "../plan/project-reader.js";

/** The parts of the daemon that {@link killContainers} uses. */
export interface KillOptions
  extends Pick<FeatureContext, "keys" | "view" | "models" | "peers">,
    Pick<Projects, "writer" | "ownership"> {
  readonly reader: ProjectReader;
}

/**
 * Signals a project's containers. It bypasses the queue, because users run it to end a deployment
 * that hangs.
 */
export async function killContainers(
  project: string,
  request: KillRequest,
  caller: Caller,
  options: KillOptions,
): Promise<KilledContainer[]> {
  const { view, keys, peers, reader, writer } = options;
  await view.refresh();
  const units = reader.units(project, { isLimited: caller.project !== undefined });
  const { source } = declarationOf(project, options).applied;
  const killed = planKill(
    withSourceScope(request, source),
    units,
    (template) => view.rollouts.get(template)?.value.phase === "running",
  );

  for (const { unit, machine = "" } of killed.filter(({ isSignalled }) => isSignalled)) {
    const route = `POST /flotilla/v1/local/units/${encodeURIComponent(unit)}/signal` as const;
    const sent = peers.open(machine, { route, body: { signal: request.signal } });
    const response = await sent.catch(ignoreExited);
    response?.resume();
  }

  // Record the stops, so that no restart policy starts the containers again.
  const stopped = new Set(killed.flatMap(({ unit, isStopped }) => (isStopped ? unit : [])));
  await writer.commit(
    [...stopped].map((unit) => ({
      // A one-off with `--rm` is destroyed when it exits.
      compare: [isThere(keys.unit(unit))],
      success: [desireOp(options, unit, "loaded")],
    })),
  );
  return killed;
}

function ignoreExited(error: unknown): undefined {
  if (!NodeError.is(error) || !isOneOf(error.code, ["unknown-unit", "not-launched"])) throw error;
  return undefined;
}
