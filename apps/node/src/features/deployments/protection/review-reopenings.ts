/** Reviews the deployments that bring an earlier version back: a rollback, or a start after a cluster's restore. */
import type { Consequence, Warning } from "@flotilla/client";
import { namedFileOf } from "../../../state/units/definitions.js";
import { mayStart, type NamedFile } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { FeatureContext } from "../../feature.js";
import {
  acceptLaunch,
  type Claim,
  deployedExposures,
  type Exposure,
  exposureOf,
  isProtected,
  launchConsequences,
  projectBypasses,
  reopenedPorts,
  routeName,
} from "../../ingress/index.js";
import type { Declaration, StoredRevision } from "../../projects/index.js";
import type { PlanRequest } from "../plan/index.js";
import { fileFor } from "../plan/names.js";
import type { Program } from "../plan/program.js";

/** The field that `RouteGuard.keep` adds to a rollback's target. */
export interface KeptProtection {
  /** A message for each route that keeps its present protection. Absent with `--revert-protection`. */
  readonly keptProtection?: readonly Warning[];
}

/** The codes of the consequences that `--revert-protection` names. */
export const REVERTED: readonly string[] = ["unprotected-route", "reopened-port"];

/** The facts that decide which of a project's ports and host names count as open. */
export interface PresentAccess {
  readonly project: string;
  readonly view: ClusterView;
  /** With those of the services that are down. */
  readonly claims: readonly Claim[];
  readonly declaration: Declaration;
  readonly revisions: readonly StoredRevision[];
  /** The last release, if a deployment has failed since. */
  readonly beforeFailure: StoredRevision | undefined;
}

/** Returns the ports and host names that the files of a rollback would open again. */
export function reviewRollback(files: readonly NamedFile[], access: PresentAccess): Consequence[] {
  const { project, claims, beforeFailure } = access;
  const present = presentExposures(access);

  // A failed up has closed nothing, unless it has also added a protection.
  const lastGood = beforeFailure ? exposuresIn(beforeFailure) : [];
  const known = [...present, ...lastGood];
  const wasProtected = lastGood.flatMap(({ rules }) => rules.filter(isProtected).map(routeName));
  const addsProtection = claims.some(
    ({ compose, rule }) =>
      compose?.project === project && isProtected(rule) && !wasProtected.includes(routeName(rule)),
  );
  return files.flatMap((file) => [
    ...projectBypasses(file, claims, addsProtection ? present : known),
    ...reopenedPorts(file, known),
  ]);
}

/** Returns all that a program would open by deploying or starting units that the restore of a cluster has unloaded. */
export function reviewLaunches(program: Program, view: ClusterView): Consequence[] {
  return launchConsequences(view, startingFiles(program, view));
}

/** Records which of those consequences a submitted request has accepted, so that no later start has them. */
export function acceptLaunches(
  { request, program }: { readonly request: PlanRequest; readonly program: Program },
  accept: readonly string[],
  context: Pick<FeatureContext, "store" | "keys" | "view">,
): Promise<void> {
  const named = revertsProtection(request) ? REVERTED : [];
  return acceptLaunch(context, startingFiles(program, context.view), [...accept, ...named]);
}

/** Tells whether a request is a rollback with `--revert-protection`, which names all of {@link REVERTED}. */
export function revertsProtection(request: PlanRequest): boolean {
  return request.action === "rollback" && (request as KeptProtection).keptProtection === undefined;
}

function startingFiles({ tasks, files }: Program, view: ClusterView): NamedFile[] {
  if (view.records.ingressClosure.size === 0) return [];
  const starting = tasks
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.type === "data" ? (step.units ?? []) : step))
    .flatMap((step) =>
      step.type === "put"
        ? step.units.filter((unit) => mayStart(step.desired, view.desired.get(unit)?.value.state))
        : [],
    );
  const stored = starting.flatMap((name) => {
    const content = view.units.get(name)?.value.content;
    return content === undefined || fileFor(files, name) !== undefined ? [] : { name, content };
  });
  const written = Object.values(files).map(namedFileOf);
  return [...written, ...stored];
}

/** A service that is down counts with the version that it had last. */
function presentExposures({ project, view, declaration, revisions }: PresentAccess): Exposure[] {
  const deployed = deployedExposures(new Set([project]), view);
  const down = declaration.applied.services.filter(
    ({ service }) => !deployed.some((one) => one.service === service),
  );
  if (down.length === 0) return deployed;
  const past = revisions.flatMap(exposuresIn);
  const last = down.flatMap(({ service }) => past.findLast((one) => one.service === service) ?? []);
  return [...deployed, ...last];
}

function exposuresIn({ groups }: StoredRevision): Exposure[] {
  return groups.flatMap(({ definition }) => exposureOf(namedFileOf(definition)) ?? []);
}
