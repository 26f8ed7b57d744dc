import { withRecreateMark } from "@flotilla/internal/compose";
import { parseUnitName } from "@flotilla/units";
import { checkUnit } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { parseUnit } from "../../../state/unit-models.js";
import { resolveUnit, type UnitResolver } from "../../../state/unit-resolver.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/unreadable.js";
import type { FeatureContext } from "../../feature.js";
import type { Projects } from "../../projects/index.js";
import { withInPlaceFiles } from "../plan/in-place.js";
import type { Program } from "../plan/program.js";
import type { ProjectState } from "../plan/project-state.js";
import type { Candidate } from "../protection/candidate.js";

/** The parts of the daemon that {@link admit} uses. */
export interface AdmissionOptions
  extends Pick<FeatureContext, "view">,
    Pick<Projects, "confinement" | "ownership"> {
  readonly resolvers: readonly UnitResolver[];
}

/**
 * Applies every check that depends on the caller, because the controller has none: confinement,
 * ownership of names, signatures and routes. Returns the program with pinned files.
 */
export async function admit(
  { id, request, state, program, caller, copy }: Candidate,
  options: AdmissionOptions,
): Promise<{ readonly program: Program; readonly warnings: string[] }> {
  const { confinement, resolvers } = options;
  const { project } = state;
  // A service that is removed need not pass, but only one that passes frees its share of the limits.
  const runs = (caller.project === undefined ? [] : program.runs).filter(
    (one) => one.instances !== 0 || confinement.review(project, [one]).length === 0,
  );
  refuseUnconfined(confinement, project, runs);
  refuseTakenNames(program, state, options);
  const steps = program.tasks.flatMap((task) => task.steps);
  const alongside = new Map([
    ...steps.flatMap((step) => (step.type === "destroy" ? step.units : [])).map(isRemoved),
    ...Object.entries(program.files).map(
      ([name, text]) => [name, parseUnit(name, text).model] as const,
    ),
  ]);
  const recreated = (request.action === "up" ? request.services : []).flatMap((one) =>
    one.recreate === "always" ? one.unit : [],
  );
  const warnings = new Set<string>();
  const files = await Promise.all(
    Object.entries(program.files).map(async ([name, given]) => {
      const content = recreated.includes(name) ? withRecreateMark(given, id) : given;
      checkUnit(parseUnitName(name), content);
      const submitter = {
        project: caller.project,
        alongside,
        copyOf: copy?.record?.from,
        digestOf: state.digestOf,
      };
      const warn = (line: string): void => void warnings.add(line);
      return [name, await resolveUnit(resolvers, name, content, warn, submitter)] as const;
    }),
  );
  return {
    program: {
      ...program,
      files: withInPlaceFiles(Object.fromEntries(files), program, state),
      runs,
    },
    warnings: [...warnings],
  };
}

/** Throws NodeError `not-allowed` unless a caller that is limited to the project may run these files. */
export function refuseUnconfined(
  confinement: Projects["confinement"],
  project: string,
  runs: Program["runs"],
): void {
  const refusals = runs.length === 0 ? [] : confinement.review(project, runs);
  if (refusals.length === 0) return;
  throw new NodeError("not-allowed", `the deployment is not allowed in project ${project}`, {
    diagnostics: refusals.map(
      ({ file, line, key, reason, hint }) => `${file}:${line}: ${key}: ${reason}\n  hint: ${hint}`,
    ),
  });
}

function isRemoved(unit: string): readonly [string, undefined] {
  return [unit, undefined];
}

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
    if (!view.units.has(name) || units.some((one) => one.name === name)) continue;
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
