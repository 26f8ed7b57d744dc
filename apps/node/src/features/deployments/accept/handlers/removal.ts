import type { DeploymentPlan, DownRequest, RemoveRequest } from "@flotilla/client";
import type { Caller } from "../../../../api/auth/caller.js";
import { encodeRecord } from "../../../../state/records.js";
import type { GuardedWrite } from "../../../../state/writes/guarded-writes.js";
import { deleteOp, putOp } from "../../../../state/writes/registry.js";
import { lastFilesKey, listData, loadDeclaration, ownedVolumes } from "../../../projects/index.js";
import { withData } from "../../checkpoints/plan/index.js";
import { planCopy, saveCopy } from "../../copies/plan-copy.js";
import { imagesToRemove, undeletedVolumes, volumesToDelete } from "../../plan/down-scope.js";
import { planDeployment } from "../../plan/index.js";
import type { Program } from "../../plan/program.js";
import type { ProjectState } from "../../plan/project-state.js";
import type { Parts } from "../parts.js";
import { check, storeProgram, withPlanWarnings } from "../prepare.js";
import { readState } from "../read-state.js";
import type { Admitted, Handler } from "./handler.js";

/** `down` and `rm`. */
export const removalHandler: Handler<DownRequest | RemoveRequest> = {
  async plan(command, parts) {
    const { project, given, caller } = command;
    const copy = await planCopy(project, given, caller, parts);
    const state = { ...(await readState(command, parts)), volumes: ownedVolumes(project, parts) };
    const { request, notes } =
      given.action === "down"
        ? resolveDown(given, state, caller, parts)
        : { request: given, notes: {} };

    const steps = withNotes(planDeployment(request, state), notes);
    const program = await withData(steps, { given: request, request }, state, parts);
    return parts.guard.review({ request, state, caller, copy, program });
  },

  async prepare(reserved, parts) {
    const { state, copy } = reserved;
    const { project } = state;
    const admitted = withPlanWarnings(await check(reserved, parts));

    if (copy) await saveCopy(project, copy, parts);
    await storeProgram(admitted, parts);
    return { ...admitted, writes: [await keepStoredFiles(admitted, parts)] };
  },
};

/**
 * Keeps the project's generated secrets and config files for as long as it keeps data. The next `up` may
 * take a checkpoint of that data, which needs them to be restored.
 */
async function keepStoredFiles(
  { request, state: { project } }: Admitted,
  parts: Pick<Parts, "keys" | "view" | "models" | "ownership" | "revisions">,
): Promise<GuardedWrite> {
  const { declaration } = await loadDeclaration(project, parts);
  const references = [
    ...new Set(declaration.applied.services.flatMap((service) => service.storedFiles)),
  ];
  const deletesData = request.action === "down" && request.volumes && !request.services;
  const hasData = listData(project, parts, declaration).some(({ source, volumes, isExternal }) =>
    source.type === "path" ? source.machines.length > 0 : volumes.length > 0 && !isExternal,
  );

  const key = lastFilesKey(parts.keys, project);
  const write =
    references.length > 0 && hasData && !deletesData
      ? putOp(key, encodeRecord("retained", { units: [], always: true, references }))
      : deleteOp(key);
  return { compare: [], success: [write] };
}

type Notes = Partial<Pick<DeploymentPlan, "keptVolumes" | "images" | "warnings" | "undone">>;

/** Returns the request with all volumes that it deletes, and the plan's notes on volumes and images. */
function resolveDown(
  given: DownRequest,
  state: ProjectState,
  caller: Caller,
  { view, ownership }: Pick<Parts, "view" | "ownership">,
): { readonly request: DownRequest; readonly notes: Notes } {
  const { project, units } = state;
  const facts = {
    copyOf: ownership.project(project)?.copy?.from,
    // A limited caller is not told about the volumes of others.
    exists: (volume: string) => caller.project === undefined && view.records.volume.has(volume),
  };
  const { volumes, ...kept } = volumesToDelete(given, state, facts);
  const removed = units.filter(({ service }) => given.services?.includes(service) ?? true);
  const undone = undeletedVolumes(project, kept.keptVolumes);
  return {
    request: { ...given, ...(volumes && { volumes }) },
    notes: {
      ...kept,
      ...imagesToRemove(given, removed, project, facts),
      ...(undone.length > 0 && { undone }),
    },
  };
}

function withNotes(program: Program, notes: Notes): Program {
  return { ...program, plan: { ...program.plan, ...notes } };
}
