/** Updates several projects, one after another. */
import type { Consequence, DeploymentInfo, ImageCheck } from "@flotilla/client";
import { ApiError } from "../api/http.js";
import { count } from "../format.js";
import type { Action, Change, Progress } from "./action.js";
import { EXPLANATION, LEGEND, planUpdate, undoAction } from "./image-updates.js";
import { PartialFailure } from "./partial-failure.js";

/** By the name of a project. */
type Changes = ReadonlyMap<string, Change>;

/** As `flotilla compose update` for each project. One that cannot be updated now is skipped. */
export function updateAllAction(checks: ReadonlyMap<string, readonly ImageCheck[]>): Action {
  return {
    verb: "Update all",
    subject: count(checks.size, "project"),
    role: "deploy",
    explanation: `${EXPLANATION} Keep this tab open: it starts one project after another, and stops if a new image fails.`,
    legend: LEGEND,
    undo: undoAction,
    async prepare(_amount, declined, once) {
      // A second attempt in the same dialog leaves out the projects that the first has updated.
      const updated = await once(async () => new Set<string>());
      const changes = new Map<string, Change>();
      const skipped: string[] = [];
      for (const [project, images] of checks) {
        if (updated.has(project)) continue;
        await planUpdate(project, images, keysOf(project, declined)).then(
          (change) => changes.set(project, change),
          (error: Error) => skipped.push(`${project} is skipped: ${error.message}`),
        );
      }

      const { warnings = [], ...preview } = previewOf(changes);
      return {
        ...preview,
        warnings: [...skipped, ...warnings],
        isEmpty: changes.size === 0,
        async apply({ accept = [] }, report) {
          const failures = await applyEach(changes, accept, updated, report);
          if (failures.size === 0) return;
          throw new PartialFailure(combine(failures), summaryOf([...checks.keys()], updated));
        },
      };
    },
  };
}

/** Joins the plans of the projects, with a project's name before each entry. */
function previewOf(changes: Changes): Omit<Change, "apply"> {
  const all = [...changes];
  return {
    images: all.flatMap(([project, { images = [] }]) =>
      images.map((image) => ({
        ...image,
        services: image.services.map((service) => `${project}/${service}`),
      })),
    ),
    steps: all.flatMap(([project, { steps = [] }]) => steps.map((step) => `${project}: ${step}`)),
    warnings: all.flatMap(([project, { warnings = [] }]) =>
      warnings.map((warning) => `${project}: ${warning}`),
    ),
    choices: all.flatMap(([project, { choices = [] }]) =>
      choices.map((choice) => ({
        ...choice,
        key: `${project}: ${choice.key}`,
        label: `${project}: ${choice.label}`,
      })),
    ),
    consequences: all.flatMap(([project, { consequences = [] }]) =>
      inProject(project, consequences),
    ),
  };
}

/** Applies the changes in turn, and adds each project that succeeds to `updated`. Returns the errors by project. */
async function applyEach(
  changes: Changes,
  accepted: readonly string[],
  updated: Set<string>,
  report: (progress: Progress) => void,
): Promise<Map<string, Error>> {
  const failures = new Map<string, Error>();
  for (const [project, change] of changes) {
    const accept = keysOf(project, accepted);
    let deployment: DeploymentInfo | undefined;
    try {
      await change.apply(accept.length > 0 ? { accept } : {}, (progress) => {
        deployment = progress.deployment;
        report(progress);
      });
      updated.add(project);
    } catch (error) {
      failures.set(project, error as Error);
      // It has its new images, and has only left other work undone.
      if (deployment?.phase === "done") updated.add(project);
      else if (deployment !== undefined && stopsTheRest(deployment)) break;
    }
  }
  return failures;
}

/**
 * Tells whether a deployment that has not succeeded ends the whole run. A new image that fails does, because
 * Undo is urgent, and the next project may use it too. A missing machine or a failed checkpoint does not.
 */
function stopsTheRest({ phase, data, versions = [] }: DeploymentInfo): boolean {
  if (phase !== "failed") return true;
  const hasNoMachine = versions.some(
    ({ version, status }) => version !== "unchanged" && status === "unplaced",
  );
  return data !== "failed" && !hasNoMachine;
}

function summaryOf(projects: readonly string[], updated: ReadonlySet<string>): string {
  const others = projects.filter((project) => !updated.has(project));
  const list = (names: readonly string[]): string => names.join(", ") || "none";
  return `Updated: ${list([...updated])}. Not updated: ${list(others)}.`;
}

/** Returns one error for all failures, which names their projects. */
function combine(failures: ReadonlyMap<string, Error>): ApiError {
  const message = [...failures].map(([project, error]) => `${project}: ${error.message}`);
  const refusals = [...failures].flatMap(([project, error]) =>
    error instanceof ApiError ? { project, error } : [],
  );
  const consequences = refusals.flatMap(({ project, error }) =>
    inProject(project, error.consequences),
  );
  const hints = refusals.flatMap(({ project, error }) =>
    error.hint ? `${project}: ${error.hint}` : [],
  );
  return new ApiError(0, message.join("; "), hints.join("; ") || undefined, consequences);
}

/** Returns those of all projects' keys that are one project's, without its name. */
function keysOf(project: string, keys: readonly string[]): string[] {
  const prefix = `${project}: `;
  return keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
}

/** Adds the project's name to consequences. Two projects can have one of the same name, and each needs its answer. */
function inProject(project: string, consequences: readonly Consequence[]): Consequence[] {
  return consequences.map((each) => ({
    ...each,
    name: `${project}: ${each.name}`,
    message: `${project}: ${each.message}`,
  }));
}
