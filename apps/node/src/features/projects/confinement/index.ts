import { NodeError } from "../../../errors.js";

/**
 * Decides what a caller that is limited to a project may run. Each method throws NodeError
 * `not-allowed`, with a diagnostic for each refused line.
 */
export interface Confinement {
  /** Checks a file that the cluster already has, before it is launched again or restored. */
  checkStored(project: string, unit: string, content: string): void;
  /** Checks that a template may have this many instances. */
  checkScale(project: string, template: string, count: number): void;
  /** Checks that running a command in a unit, or copying files to it, gives no access to the host. */
  checkEntry(project: string, unit: string): void;
}

/** Creates the checks. Until they are implemented, they refuse everything. */
export function createConfinement(): Confinement {
  const refuse = (project: string, unit: string): never => {
    throw new NodeError("not-allowed", `${unit} is not allowed in project ${project}`);
  };
  return { checkStored: refuse, checkScale: refuse, checkEntry: refuse };
}
