// The rules of `run` for the entries of `jobs`.

import type { Project } from "@flotilla/compose";
import { dependencyOrder } from "@flotilla/compose/internal";
import type { Selection } from "@flotilla/deploy/internal";
import { modelOf } from "@flotilla/deploy/internal/units";
import { NEEDS_FILES_LABEL } from "@flotilla/internal/compose";
import { CliError } from "../../errors.js";

/** Returns the jobs that a job depends on, directly or not, in the order in which they must run. */
export function jobsBefore({ project, selected }: Selection, job: string): string[] {
  const isNeeded = (name: string): boolean => selected.has(name) && name !== job;
  return dependencyOrder(project).filter(
    (name) => isNeeded(name) && project.services[name]?.triggers,
  );
}

/** Throws if one of the names is that of a job with `manual: false`. */
export function refuseForbiddenJobs({ services }: Project, names: Iterable<string>): void {
  const job = [...names].find((name) => services[name]?.triggers?.manual === false);
  if (job === undefined) return;
  throw new CliError(`cannot run the job ${job}: it has manual: false`, {
    hint: `remove jobs.${job}.triggers.manual`,
  });
}

/** Throws if a deployed job's unit says that only its Compose file has the rules for running it. */
export function requireRulesInUnit(job: string, content: string): void {
  const { labels = {} } = modelOf({ unit: "one-off.service", content })?.container ?? {};
  if (!Object.hasOwn(labels, NEEDS_FILES_LABEL)) return;
  const cause = "it depends on another job, or has manual: false";
  throw new CliError(`cannot run the job ${job} without its Compose file: ${cause}`, {
    hint: "run the command in the project's directory, or name the file with -f",
  });
}
