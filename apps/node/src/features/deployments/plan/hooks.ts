import type { Container, ProjectUnit } from "./project-reader.js";

/** How long `start` and `restart` wait for `post_start`. An `up` has the same limit from its client. */
export const HOOK_DEADLINE_MS = 3_600_000;

/** Tells whether a container has a `post_start` hook. */
export function hasPostStart({ model }: ProjectUnit): boolean {
  return (model?.container?.postStart?.length ?? 0) > 0;
}

/** Identifies one start of a container. */
export function startOf({ machine, state }: Container): string {
  return `${machine} ${state?.mainPid}`;
}

/** Returns the starts of a service whose `post_start` has failed. */
export function failedStarts(service: string, units: readonly ProjectUnit[]): string[] {
  return units
    .filter((unit) => unit.service === service)
    .flatMap(({ containers }) => containers.filter(({ state }) => state?.hookFailure))
    .map(startOf);
}
