/** Keeps a rollback from replacing a path in place, and from stopping a service for one that is gone. */
import { harmless } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import type { Declaration, StoredRevision } from "../../projects/index.js";
import { linkOf } from "../../volumes/index.js";
import type { Program } from "../plan/program.js";
import { type KeptPaths, keepInPlace, pathsInPlace } from "./keep-in-place.js";
import { missingPaths, type PathOptions } from "./missing-paths.js";

/** A revision whose files mount the paths that are in place now. */
export interface AdaptedRevision extends StoredRevision {
  readonly groups: (StoredRevision["groups"][number] & KeptPaths)[];
}

/** Gives a revision the declaration's paths in place, wherever it has uploads of them. */
export function withPathsInPlace(
  project: string,
  revision: StoredRevision,
  declaration: Declaration,
  { view }: Pick<PathOptions, "view">,
): AdaptedRevision {
  const paths = pathsInPlace(declaration, (volume) => linkOf(view, volume) !== undefined);
  const groups = revision.groups.map((group) => ({
    ...group,
    ...keepInPlace(project, group.definition, paths),
  }));
  return { ...revision, groups };
}

/**
 * Adds a warning for each path that a rollback keeps in place. Throws NodeError if a file that it writes has
 * an old copy of such a path, or mounts one that is gone.
 */
export async function reviewRestoredPaths(
  project: string,
  program: Program,
  { revision, groups }: AdaptedRevision,
  options: PathOptions,
): Promise<Program> {
  const restored = groups.filter(({ name }) => Object.hasOwn(program.files, name));
  const refuseAny = (diagnostics: string[], fix: string): void => {
    if (diagnostics.length === 0) return;
    const message = `cannot restore revision ${revision} of project ${project}`;
    const hint = `nothing was changed; ${fix}`;
    throw new NodeError("project-conflict", message, { diagnostics, hint });
  };

  const replaced = restored.flatMap(({ service, outdated }) =>
    outdated.map((path) => `${service}: an old upload would replace ${path}, which is in place`),
  );
  refuseAny(replaced, "run up with the earlier Compose file, which uses the present files");

  const filled = volumesFilledBy(program);
  const missing = await Promise.all(
    restored.map(async (group) => {
      const problems = await missingPaths(
        group.definition,
        ({ name = "" }) => filled.includes(name),
        options,
      );
      return problems.map((problem) => `${group.service}: ${problem}`);
    }),
  );
  refuseAny(
    missing.flat(),
    "put the path back, or run up with a Compose file that has the present one",
  );

  const notes = restored.flatMap(({ service, kept }) =>
    kept.map((path) =>
      harmless(
        `warning: ${service} keeps ${path} in place, and does not get its upload of revision ${revision}`,
      ),
    ),
  );
  const warnings = [...program.plan.warnings, ...new Set(notes)];
  return { ...program, plan: { ...program.plan, warnings } };
}

/** Returns the volumes whose files a program restores from a checkpoint. */
function volumesFilledBy({ tasks }: Program): string[] {
  return tasks
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.type === "data" ? (step.job.targets ?? []) : []))
    .flatMap(({ name, source }) => [name, ...(source.covers ?? [])]);
}
