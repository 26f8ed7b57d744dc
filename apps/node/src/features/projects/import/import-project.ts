/**
 * Imports what has reached a project without a deployment of this release: the records of releases up to
 * 0.7.0, and units that were written directly. Readers get the result at once, and the next write stores it.
 *
 * It is no numbered migration, because a manager of 0.7.0 keeps deploying during an update, and after
 * the update's rollback. It decides from the data alone, and writes no unit.
 */
import { isDeepStrictEqual } from "node:util";
import { factsOf } from "../../../state/units/definitions.js";
import { importServices } from "../declaration/from-units.js";
import type { DeclarationRecord } from "../declaration/records.js";
import { concluded, withDeployed } from "../declaration/transitions.js";
import { contentOf, inEffect, servicesIn, withResult } from "../revisions/content.js";
import { changedServices, type UnitGroup } from "../revisions/deployed-state.js";
import {
  type EndingOf,
  type History,
  isOpen,
  nextNumber,
  withAdded,
} from "../revisions/history.js";
import type { Ending, Origin } from "../revisions/records.js";
import { fitsInStore } from "../revisions/revision-store.js";
import { withNewVersions } from "../verdicts/transitions.js";
import { withRecordSettings, withRevisions } from "./declaration.js";
import { oldFieldsOf, splitPending, withoutOldFields } from "./old-records.js";
import { withMarkedVerdicts } from "./verdicts.js";

/** Converts the old records of a project. `stored` is its declaration, if it has a readable one. */
export function withOldRecords(
  history: History,
  stored: DeclarationRecord | undefined,
  endingOf: EndingOf,
): History {
  const { record, revisions, running } = history;
  const isCurrent = running?.asOf === (record.revision ?? 0);
  const hasOldFields =
    !isDeepStrictEqual(oldFieldsOf(record), {}) || "pending" in history.declaration;
  if (isCurrent && !hasOldFields) return history;

  const marked = revisions.filter(
    ({ revision, requested }) => revision > (running?.asOf ?? 0) && !requested.deployment,
  );
  return {
    ...history,
    record: withoutOldFields(record, "services", "checkpointPolicy"),
    declaration: importedDeclaration(history, stored, endingOf),
    revisions: withOvertakenEnded(history, endingOf),
    verdicts: withMarkedVerdicts(history.verdicts, marked),
  };
}

function importedDeclaration(
  { project, record, revisions, deployed, declaration: before }: History,
  stored: DeclarationRecord | undefined,
  endingOf: EndingOf,
): History["declaration"] {
  const { declaration: known, pending } = splitPending(before);
  // A stored declaration has everything that a revision with a `spec` has.
  const missed = inEffect(revisions).filter(
    (one) => !isOpen(one) && (!stored || (!one.spec && one.revision > stored.revision)),
  );
  let declaration = withRevisions(project, known, missed);
  if (!stored || pending) {
    declaration = withDeployed(declaration, importServices(project, deployed), pending);
  }
  declaration = withRecordSettings(declaration, record, known);

  const ending = pending && endingOf(pending.deployment);
  if (!pending || !ending) return declaration;
  return concluded(declaration, pending, !ending.outcome, servicesIn(project, deployed));
}

/** A leader of 0.7.0 stores no result. Once it has gone on, only the deployment's outcome is known. */
function withOvertakenEnded(
  { record, revisions }: History,
  endingOf: EndingOf,
): History["revisions"] {
  const hasGoneOn = oldFieldsOf(record).deployment !== undefined;
  return revisions.map((one) => {
    if (!isOpen(one) || (one.revision === record.revision && !hasGoneOn)) return one;
    const { requested } = one;
    return withResult(requested, { at: requested.at, ...endingOf(requested.deployment ?? "") });
  });
}

/**
 * Declares the deployed services that no revision has, and adds one for them. Its cause is `found`, unless
 * a manager of 0.7.0 has announced a deployment. `endingOf` returns that one's end by its revision.
 */
export function withUnrecordedUnits(
  history: History,
  endingOf: (revision: number) => Ending | undefined,
): History {
  const { project, deployed, running, revisions, checkpoints } = history;
  const { deployment: announced } = oldFieldsOf(history.record);
  const newest = inEffect(revisions).at(-1);
  const changed = changedServices(announced?.isDown ? [] : (newest?.groups ?? []), deployed);

  // After the first import, neither a removed unit nor an autoscaler makes a revision.
  const isFirst = running?.asOf !== (history.record.revision ?? 0) || announced !== undefined;
  const isDefinition = (service: string): boolean =>
    deployed.some((group) => group.service === service && !isScaled(group));
  const differs = isFirst ? changed.length > 0 : changed.some(isDefinition);
  // A checkpoint ends its revision. The same units with later data are another one.
  const needsRevision = deployed.length > 0 && (differs || checkpoints.has(newest?.revision ?? 0));
  const isDeclared = deployed.every(({ name }) => Object.hasOwn(running?.groups ?? {}, name));
  if (!isFirst && !needsRevision && isDeclared) return history;

  const declaration = withDeployed(history.declaration, importServices(project, deployed));
  const declared = {
    ...history,
    record: withoutOldFields(history.record, "deployment"),
    declaration,
  };
  if (!needsRevision) return declared;

  const number = nextNumber(history);
  const origin = originOf(announced);
  const revision = {
    revision: number,
    ...origin,
    changed,
    ...contentOf(project, deployed, declaration),
  };
  if (!fitsInStore(revision)) return declared;

  const ending = announced && endingOf(number);
  const verdicts = withNewVersions(history.verdicts, deployed, ending?.outcome !== undefined);
  const absentVolumes = revision.volumes.filter((name) => !history.hasVolume(name));
  const result = { at: origin.at, ...ending, absentVolumes };
  return withAdded({ ...declared, verdicts }, withResult(revision, result));
}

function originOf(announced: ReturnType<typeof oldFieldsOf>["deployment"]): Origin {
  if (announced === undefined) return { cause: "found", at: Date.now() };
  const { author, at, restores } = announced;
  return restores ? { cause: "rollback", author, at, restores } : { cause: "up", author, at };
}

/** Tells whether `scale` or an autoscaler has made a folder's unit from its template. */
function isScaled({ definition }: UnitGroup): boolean {
  return factsOf(definition).isScaled === true;
}
