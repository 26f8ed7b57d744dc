import type { Project } from "@flotilla/compose";
import { CliError } from "../../errors.js";

/**
 * Throws for a `pre_start` hook or a scheduled entry of `jobs`. A move pairs containers, and under Docker these
 * have none. `up` is the command that deploys the project where it runs now.
 */
export function refuseJobs({ name, services }: Project, up: string): void {
  const keys = Object.entries(services).flatMap(([service, { pre_start: hooks, triggers }]) => [
    ...(hooks ? [`services.${service}.pre_start`] : []),
    ...(triggers?.schedule ? [`jobs.${service}`] : []),
  ]);
  if (keys.length === 0) return;
  throw new CliError(`cannot move project ${name} with ${keys.join(", ")}`, {
    hint: `take these keys out, run ${up} --remove-orphans, and put them back after the move`,
  });
}
