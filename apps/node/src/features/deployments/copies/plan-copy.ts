/**
 * A copy is a project that `up --from` has made from another one's data, to try a change. It must
 * not be able to act as its source, so all of its definitions pass through `isolate`.
 */

import type { CopyPlan, ProjectResources } from "@flotilla/client";
import { renderDefinition } from "@flotilla/units/internal";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { definitionOfUnit } from "../../../state/units/definitions.js";
import type { CopyRecord, ProjectLeftovers } from "../../projects/index.js";
import type { Fill } from "../checkpoints/index.js";
import { withFill } from "../checkpoints/index.js";
import type { PlanRequest } from "../plan/index.js";
import type { Program } from "../plan/program.js";
import type { DefinedService } from "../plan/request.js";
import { type CopyOptions, isEmpty, recordFor } from "./copy-record.js";
import { withoutEgress } from "./egress.js";
import { isolate } from "./isolate.js";
import { keepFormat } from "./keep-format.js";
import { type CopySource, rulesOf } from "./rules.js";
import type { CopyRules } from "./setting-rules.js";
import { fillOf, refuseUsed, unfilledVolumes } from "./volumes.js";

/** A request, as it applies to a project that may be a copy. */
export interface CopyChange {
  readonly request: PlanRequest;
  /** The project's record as a copy, once the deployment is accepted. */
  readonly record: CopyRecord | undefined;
  readonly plan?: CopyPlan;
  readonly fill?: Fill;
}

/** Applies the rules for copies to a request. It changes nothing, and throws NodeError to refuse. */
export async function planCopy(
  project: string,
  request: PlanRequest,
  caller: Caller,
  options: CopyOptions,
): Promise<CopyChange> {
  const stored = options.ownership.copy(project);
  const known = stored && isEmptied(project, stored, options) ? undefined : stored;

  // Other commands deploy no files. `down -v` of the whole copy begins its removal.
  if (request.action !== "up" && request.action !== "rollback") {
    const isRemoval = request.action === "down" && request.volumes && !request.services;
    return { request, record: known && isRemoval ? { ...known, state: "removing" } : stored };
  }

  // Decide whether the project is a copy, and whether the caller may make it one.
  const asked = request.copy;
  if (stored && !known && !asked) throw emptiedCopy(project, stored, options);
  if (asked !== undefined && known?.state !== "ready")
    refuseUngranted(project, asked.from, caller, options);
  const record = asked ? await recordFor(project, request, asked, known, options) : known;
  if (record === undefined) return { request, record };
  const { from, allowEgress, expiresAt, state } = record;
  if (state === "filling") refuseUngranted(project, from, caller, options);

  // Isolate each file, and collect the differences for the plan.
  const rules = rulesOf(project, record, options);
  const changes = new Map<string, readonly string[]>();
  const files: Record<string, string> = {};
  const isolated = <T extends Pick<DefinedService, "unit" | "definition">>(file: T): T => {
    const harmless = isolate(file.definition, rules, (...note) => changes.set(note[1], note));
    const deployed = options.view.units.get(file.unit)?.value;
    const definition = keepFormat(harmless, deployed && definitionOfUnit(file.unit, deployed));
    files[file.unit] = renderDefinition(definition);
    return { ...file, definition };
  };
  const rewritten = request.services.map((service) => ({
    ...isolated(service),
    ...(service.timer && { timer: isolated(service.timer) }),
  }));

  // A client may plan without services, to learn which volumes the copy gets.
  const blocksEgress = !allowEgress && request.action === "up" && rewritten.length > 0;
  const services = blocksEgress
    ? withoutEgress(project, { ...request, services: rewritten }, options)
    : rewritten;

  // A copy gets its source's data only once.
  const fill = state === "filling" ? await fillOf(project, record, options) : undefined;
  const { volumes = {} } = fill ?? {};
  if (known === undefined) refuseUsed(project, Object.values(volumes), options);
  for (const name of fill ? unfilledVolumes(services, volumes, rules) : []) {
    changes.set(`volume ${name}`, ["create", `volume ${name}`, `${from} has no such volume`]);
  }

  return {
    request: { ...request, services, defines: definedBy(request.defines, volumes, rules) },
    record: state === "filling" ? record : { ...record, state: "ready" },
    plan: {
      from,
      allowEgress,
      ...(expiresAt && { expiresAt }),
      volumes,
      changes: [...changes.values()],
      files,
    },
    ...(fill && { fill }),
  };
}

/** Adds to a program the plan's description of the copy, and the task that fills its volumes. */
export function withCopy(
  program: Program,
  { plan, request, fill }: CopyChange,
  options: Parameters<typeof withFill>[2],
): Program {
  if (plan === undefined) return program;
  const { files: _, ...copy } = plan;
  // Its settings may be all that changes.
  const settled = program.plan.settled && !("copy" in request);
  const described = { ...program, plan: { ...program.plan, copy, settled } };
  return fill ? withFill(described, fill, options) : described;
}

/** Stores what {@link planCopy} has decided. */
export async function saveCopy(
  project: string,
  { record: copy, fill }: CopyChange,
  { writer, ownership }: CopyOptions,
): Promise<void> {
  await writer.update(project, (known) => {
    const { copy: before, ...rest } = known;
    const isSame = JSON.stringify(before) === JSON.stringify(copy);
    return { record: isSame ? known : { ...rest, ...(copy && { copy }) } };
  });
  for (const name of Object.values(fill?.volumes ?? {})) {
    await ownership.claim(project, "volume", name);
  }
}

/**
 * Revokes the grants of a project's data and images when it is removed. They would cover the next
 * project of that name.
 */
export function copyGrants({
  view,
  writer,
}: Pick<CopyOptions, "view" | "writer">): ProjectLeftovers {
  return {
    async remove(project) {
      for (const [other, { value }] of [...view.records.project]) {
        for (const kind of ["copies", "imagesFrom"] as const) {
          if (other === project || !value.grants[kind]?.includes(project)) continue;
          await writer.changeGrants(other, { revoke: { [kind]: [project] } });
        }
      }
    },
  };
}

/** Tells whether `down -v` or an expiry has removed everything that a copy had. */
function isEmptied(project: string, { state }: CopyRecord, source: CopySource): boolean {
  return (state === "removing" || state === "removed") && isEmpty(project, source);
}

/**
 * Returns the error for a plain `up` of a copy that has no data. As an ordinary project, it would get
 * the source's own volumes, directories and host names.
 */
function emptiedCopy(project: string, { from }: CopyRecord, { ownership }: CopySource): NodeError {
  const message = `cannot deploy project ${project}: it is a copy of ${from} that has expired or was removed, or whose first up has failed`;
  // The first up may have failed because it mistyped the source.
  const source = ownership.project(from) ? from : "PROJECT";
  return new NodeError("project-conflict", message, {
    hint: `flotilla compose -p ${project} up --from ${source} makes a new copy; flotilla project rm ${project} frees the name`,
  });
}

/** Tells whether a caller may make a project a copy of `from`. A limited one needs a grant. */
export function mayCopy(
  project: string,
  from: string,
  caller: Caller,
  options: CopySource,
): boolean {
  const granted = options.ownership.project(project)?.grants.copies;
  return caller.project === undefined || granted?.includes(from) === true;
}

/**
 * Throws NodeError if a limited caller may not copy the source. The message does not reveal whether
 * that exists.
 */
function refuseUngranted(project: string, from: string, caller: Caller, options: CopySource): void {
  if (mayCopy(project, from, caller, options)) return;
  throw new NodeError("not-allowed", `project ${project} may not copy the data of ${from}`, {
    hint: `an admin can run flotilla project grant ${project} --copy-of ${from}`,
  });
}

/** Returns the resources that a request defines, under their names in the copy. */
function definedBy(
  defines: ProjectResources = {},
  filled: Readonly<Record<string, string>>,
  rules: CopyRules,
): ProjectResources {
  const volumes = (defines.volume ?? []).flatMap((name) => rules.volumeFor(name) ?? []);
  return {
    ...defines,
    volume: [...new Set([...volumes, ...Object.values(filled)])],
    network: (defines.network ?? []).map((name) => rules.networkFor(name)),
  };
}
