import type { Warning } from "@flotilla/client";
import { parseUnitName, type UnitModel } from "@flotilla/units";
import { renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { checkUnit } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import { resolveUnit, type UnitResolver } from "../../../state/units/unit-resolver.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/view/unreadable.js";
import type { FeatureContext } from "../../feature.js";
import { deployedGroups, type Projects } from "../../projects/index.js";
import { withInPlaceFiles } from "../plan/in-place.js";
import type { Program } from "../plan/program.js";
import type { ProjectState } from "../plan/project-state.js";
import { renderedRun } from "../plan/stored-program.js";
import { readSubmitted } from "../plan/submitted.js";
import type { Candidate } from "../protection/candidate.js";
import { groupsAfter } from "./revision.js";
import { refuseLargeRevision } from "./revision-size.js";

/** The parts of the daemon that {@link admit} uses. */
export interface AdmissionOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "confinement" | "ownership"> {
  readonly resolvers: readonly UnitResolver[];
}

/**
 * Applies every check that depends on the caller, because the controller has none: confinement,
 * ownership of names, signatures and routes. Returns the program with pinned files.
 */
export async function admit(
  candidate: Candidate,
  options: AdmissionOptions,
): Promise<{ readonly program: Program; readonly warnings: Warning[] }> {
  const { state, program, caller } = candidate;
  const { confinement, resolvers } = options;
  const { project } = state;

  // Only a limited caller is confined. A service that is removed, and so has no instances, need not
  // pass, but only one that passes frees its share of the limits.
  const confined = caller.project === undefined ? [] : program.runs;
  const runs = confined.filter(
    (file) => file.instances !== 0 || confinement.review(project, [renderedRun(file)]).length === 0,
  );
  refuseUnconfined(confinement, project, runs);
  if (caller.project !== undefined) refuseReadOnlyTargets(project, program, options);
  refuseTakenNames(program, state, options);

  const { pinned, warnings } = await pinFiles(candidate, resolvers);
  const files = withInPlaceFiles(pinned, program, state);
  const admitted = { ...program, files, runs };
  // A rollback returns to a state that has fitted, and must never be refused for its size.
  if (candidate.request.action === "up") {
    const deployed = deployedGroups(project, options);
    refuseLargeRevision(project, deployed, groupsAfter(deployed, admitted, options.view));
  }
  return { program: admitted, warnings };
}

/** Has the resolvers check each file, and pin its image digests and the versions of its secrets. */
async function pinFiles(
  { id, request, state, program, caller, copy }: Candidate,
  resolvers: readonly UnitResolver[],
): Promise<{ readonly pinned: Program["files"]; readonly warnings: Warning[] }> {
  const submitter = {
    project: caller.project,
    alongside: modelsAfter(program),
    copyOf: copy?.record?.from,
    digestOf: state.digestOf,
    hasLookedUp: request.action === "up" && request.images !== undefined,
  };
  const services = request.action === "up" ? request.services : [];
  const recreated = services
    .filter(({ recreate }) => recreate === "always")
    .map(({ unit }) => unit);

  const warnings = new Set<Warning>();
  const warn = (line: Warning): void => {
    warnings.add(line);
  };
  const pin = async (given: UnitDefinition): Promise<[string, UnitDefinition]> => {
    const { name } = given;
    const definition = recreated.includes(name) ? { ...given, recreatedBy: id } : given;
    const content = renderDefinition(definition);
    checkUnit(parseUnitName(name), content);
    const pinned = await resolveUnit(resolvers, name, content, warn, submitter);
    return [name, readSubmitted({ unit: name, content: pinned })];
  };
  const entries = await Promise.all(Object.values(program.files).map(pin));
  return { pinned: Object.fromEntries(entries), warnings: [...warnings] };
}

/** Returns the model of each file that a program writes, and undefined for each unit that it destroys. */
function modelsAfter({ tasks, files }: Program): Map<string, UnitModel | undefined> {
  const models = new Map<string, UnitModel | undefined>();
  const steps = tasks.flatMap((task) => task.steps);
  const destroyed = steps.flatMap((step) => (step.type === "destroy" ? step.units : []));
  for (const name of destroyed) models.set(name, undefined);
  for (const [name, definition] of Object.entries(files)) {
    models.set(name, factsOf(definition).model);
  }
  return models;
}

/** Throws NodeError `not-allowed` unless a caller that is limited to the project may run these files. */
export function refuseUnconfined(
  confinement: Projects["confinement"],
  project: string,
  runs: Program["runs"],
): void {
  const refusals = runs.length === 0 ? [] : confinement.review(project, runs.map(renderedRun));
  if (refusals.length === 0) return;
  throw new NodeError("not-allowed", `the deployment is not allowed in project ${project}`, {
    diagnostics: refusals.map(
      ({ file, line, key, reason, hint }) => `${file}:${line}: ${key}: ${reason}\n  hint: ${hint}`,
    ),
  });
}

/**
 * Throws NodeError if a limited caller would restore a checkpoint to a path that an admin has made read-only
 * since. The check of the mounts misses that once the path's volume is removed.
 */
function refuseReadOnlyTargets(
  project: string,
  { tasks }: Program,
  { ownership }: AdmissionOptions,
): void {
  const { writablePaths, grants } = ownership.project(project) ?? {};
  const steps = tasks.flatMap((task) => task.steps);
  const targets = steps.flatMap((step) => (step.type === "data" ? (step.job.targets ?? []) : []));
  for (const { name, link } of targets) {
    const isReadOnly = writablePaths?.[name]?.length === 0 && !grants?.volumes.includes(name);
    if (link === undefined || !isReadOnly) continue;
    throw new NodeError(
      "not-allowed",
      `cannot restore volume ${name}: its path is read-only for project ${project}`,
      {
        hint: "ask an admin to run this rollback",
      },
    );
  }
}

/**
 * Throws NodeError if a program would overwrite a unit that is not one of the project's services.
 */
function refuseTakenNames(
  { tasks, files }: Program,
  { project, units }: ProjectState,
  { view, ownership }: AdmissionOptions,
): void {
  const written = tasks.flatMap(({ steps }) =>
    steps.flatMap((step) => (step.type === "put" && step.file ? step.units : [])),
  );
  for (const name of [...Object.keys(files), ...written]) {
    refuseUnreadable(unreadableOfUnit(view, name));
    if (!view.units.has(name) || units.some((unit) => unit.name === name)) continue;

    const owner = ownership.ownerOf("unit", name);
    const whose =
      owner === undefined || owner === project
        ? "is not one of its services"
        : "belongs to another project";
    throw new NodeError(
      "project-conflict",
      `cannot deploy project ${project}: the unit ${name} exists and ${whose}`,
      {
        hint: "rename the service, or choose another project name with -p",
      },
    );
  }
}
