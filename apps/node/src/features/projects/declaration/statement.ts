/** Works out the effects of the facts that a request states. */
import { isDeepStrictEqual } from "node:util";
import type { CheckpointPolicy } from "@flotilla/client";
import type { StateSource } from "../revisions/deployed-state.js";
import { listData } from "./data.js";
import { type Defined, type ImportedService, importServices } from "./from-units.js";
import type { Reading } from "./read.js";
import type { Declaration, Statement } from "./records.js";
import { isSamePolicy } from "./settings.js";
import { concluded, withDeployed } from "./transitions.js";

/**
 * Returns the policy that follows a request with these files. A request decides only about the data that
 * its services mount, so other data keeps its setting `checkpoint`.
 */
export function policyAfter(
  project: string,
  given: CheckpointPolicy | undefined,
  files: readonly Defined[],
  declaration: Declaration,
  source: StateSource,
): CheckpointPolicy {
  const stored = declaration.applied.checkpoints;
  if (given === undefined) return stored;
  const stated = [...(given.exclude ?? []), ...(given.include ?? [])];
  const earlier = [...(stored.exclude ?? []), ...(stored.include ?? [])];
  const missing = earlier.filter((name) => !stated.includes(name));
  if (missing.length === 0) return given;
  const mounted = new Set(
    importServices(project, files).flatMap(({ data }) => data.map(({ id }) => id)),
  );
  const data = listData(project, source, declaration);
  const kept = missing.filter((name) => {
    const named = data.filter(({ aliases }) => aliases.includes(name));
    return named.length > 0 && !named.some(({ id }) => mounted.has(id));
  });
  const listAfter = (list: "exclude" | "include"): string[] =>
    [...(given[list] ?? []), ...kept.filter((name) => stored[list]?.includes(name))].sort();
  const include = listAfter("include");
  return { ...given, exclude: listAfter("exclude"), ...(include.length > 0 && { include }) };
}

/** Returns the declaration that follows a request, if it succeeds and leaves the project with these services. */
export function declarationAfter(
  statement: Statement,
  services: readonly ImportedService[],
  { declaration }: Pick<Reading, "declaration">,
): Declaration {
  const deployed = new Set(services.map(({ spec }) => spec.service));
  return concluded(withDeployed(declaration, services, statement), statement, true, deployed);
}

/** Tells whether a request that changes no unit would still change the declaration. */
export function changesDeclaration(
  statement: Statement,
  { declaration, deployed }: Reading,
): boolean {
  const before = declaration.applied;
  const after = concluded(declaration, statement, true, deployed).applied;
  return (
    !isSamePolicy(before.checkpoints, after.checkpoints) ||
    !isDeepStrictEqual(before.source, after.source) ||
    !isDeepStrictEqual(before.services, after.services)
  );
}
