import { randomBytes } from "node:crypto";
import type { ProjectResourceKind } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { numberOption } from "../../../api/query.js";
import { type Call, limitedRefusal, readJson } from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { newRollback } from "../../../state/rollouts/rollback.js";
import { unknownUnit } from "../../../state/writes/registry.js";
import type { Confinement } from "../confinement/index.js";
import { inNamespace } from "../resources.js";
import type { Scope, ScopeSource } from "./scope.js";

/** A request of a limited caller, with everything that is needed to decide on it. */
export interface LimitedCall extends Call, ScopeSource {
  readonly scope: Scope;
  readonly confinement: Pick<Confinement, "checkStored" | "checkScale" | "checkEntry">;
}

/** Throws NodeError to refuse a request. Its result is ignored. */
export type Check = (call: LimitedCall) => unknown;

type Stored = "volume" | "secret" | "config";

/**
 * Returns the error for a name that the project does not have. It depends only on the name, so it
 * does not reveal what exists elsewhere.
 */
function notOwn({ caller, scope }: LimitedCall, kind: ProjectResourceKind, name: string): Error {
  if (inNamespace(scope.project, kind, name)) {
    if (kind === "unit") return unknownUnit(name);
    return new NodeError("not-found", `there is no ${kind} ${name} in project ${scope.project}`);
  }
  return limitedRefusal(caller, `${kind} ${name} is outside the project, so it`);
}

/** Requires that the project owns the unit in the path, and returns its name. */
export function ownUnit(call: LimitedCall): string {
  const { name } = unitName(call.parameters);
  if (call.scope.hasUnit(name)) return name;
  throw notOwn(call, "unit", name);
}

/**
 * Like {@link ownUnit}, for a record that a unit may lack. A unit that does not exist gets the same
 * code as from the handler, because clients ask for such records before they create the unit.
 */
export function ownRecord(record: string): Check {
  return (call) => {
    const { name } = unitName(call.parameters);
    if (!call.scope.hasUnit(name) && inNamespace(call.scope.project, "unit", name)) {
      throw new NodeError("not-found", `${name} has no ${record}`);
    }
    ownUnit(call);
  };
}

/** Like {@link ownUnit}, but also allows a name that the project could take. */
export function ownOrNewUnit(call: LimitedCall): void {
  if (!call.scope.isFree("unit", unitName(call.parameters).name)) ownUnit(call);
}

/** Requires that the project owns the resource in the path. */
export function own(kind: Stored): Check {
  return (call) => {
    const given = call.parameters["name"] ?? "";
    // NAME@ID is a copy of the volume NAME.
    const name = kind === "volume" ? given.replace(/@[0-9a-z]{16}$/, "") : given;
    if (call.scope.owns(kind, name)) return;
    if (kind !== "volume" || !call.scope.hasAnonymousVolume(name)) throw notOwn(call, kind, name);
  };
}

/** Like {@link own}, but a grant is enough. */
export function usable(kind: Stored): Check {
  return (call) => call.scope.mayUse(kind, call.parameters["name"] ?? "") || own(kind)(call);
}

/** Makes the project the owner of the resource in the path, unless it is already. */
export function claimed(kind: Stored): Check {
  return async ({ parameters: { name = "" }, scope, ownership }) => {
    if (kind === "volume" && scope.hasAnonymousVolume(name)) return;
    // The handler reports other invalid names, but this one would become a key first.
    checked(v.pipe(v.string(), v.regex(/^[\w.-]{1,255}$/, `invalid ${kind} name`)), name);
    await ownership.claim(scope.project, kind, name);
  };
}

/** Requires that the path names the caller's project. */
export function ownProject({ parameters, scope, caller }: LimitedCall): void {
  if (parameters["name"] !== scope.project) throw limitedRefusal(caller, "another project");
}

/** Requires that the path names a discovery service of the project. */
export function ownService({ parameters: { name = "" }, scope, caller }: LimitedCall): void {
  if (!scope.hasService(name)) throw limitedRefusal(caller, "a service outside the project");
}

/** Allows a command, a terminal or a file transfer in one of the project's confined containers. */
export function entry(call: LimitedCall): void {
  call.confinement.checkEntry(call.scope.project, ownUnit(call));
}

/** Limits a journal to the time in which the project has owned its unit. */
export function journal(call: LimitedCall): void {
  const { query, scope, view, response } = call;
  const name = ownUnit(call);
  const { time } = scope.ownedSince("unit", name);
  if (time > (numberOption(query, "since") ?? 0)) query.set("since", String(time));
  const stop = view.onChange(() => scope.hasUnit(name) || response.destroy());
  response.once("close", stop);
}

const PutUnit = v.object({ content: v.optional(v.string()), desired: v.string() });

/** The handler confines every new file as it resolves it. This checks files that are not new. */
export async function putUnit(call: LimitedCall): Promise<void> {
  const { scope, view, ownership, confinement } = call;
  const { name } = unitName(call.parameters);
  const { content, desired } = checked(PutUnit, await readJson(call.request));
  if (content !== undefined) return await ownership.claim(scope.project, "unit", name);
  ownUnit(call);
  const stored = view.units.get(name)?.value.content;
  const current = view.desired.get(name)?.value.state ?? "inactive";
  // Another unit can start one that is only loaded.
  const mayStart = desired === "launched" || (desired === "loaded" && current === "inactive");
  if (stored !== undefined && mayStart) confinement.checkStored(scope.project, name, stored);
}

/** Checks each file that a rollback would restore. */
export function revert(call: LimitedCall): void {
  const { scope, view, confinement } = call;
  ownRecord("rollout")(call);
  const name = ownUnit(call);
  const rollout = view.rollouts.get(name)?.value;
  if (rollout === undefined) return;
  const { before, contents } = newRollback(name, rollout, view);
  for (const hash of new Set(Object.values(before))) {
    confinement.checkStored(scope.project, name, contents[hash] ?? "");
  }
}

/** Checks the largest number of instances in these fields of the body. */
export function instances(...fields: readonly ("count" | "min" | "max")[]): Check {
  const schema = v.object(
    Object.fromEntries(fields.map((name) => [name, v.optional(v.number(), 0)])),
  );
  return async (call) => {
    const template = ownUnit(call);
    const count = Math.max(...Object.values(checked(schema, await readJson(call.request))));
    call.confinement.checkScale(call.scope.project, template, count);
  };
}

/** Claims the name of a one-off container. One without a name gets a name in the project. */
export async function oneOff({ request, scope, ownership }: LimitedCall): Promise<void> {
  const body = await readJson(request);
  const { name: given = `${scope.project}-run-${randomBytes(4).toString("hex")}` } = checked(
    v.object({ name: v.optional(v.string()) }),
    body,
  );
  const { name } = unitName({
    name: /\.(service|container)$/.test(given) ? given : `${given}.service`,
  });
  await ownership.claim(scope.project, "unit", name);
  // The handler reads this same object, so it runs exactly the unit that was claimed.
  Object.assign(body as object, { name });
}

const PlannedUnit = v.object({ name: v.string(), content: v.optional(v.string()) });
const Plan = v.object({
  units: v.optional(v.array(PlannedUnit), []),
  deploy: v.optional(PlannedUnit),
  destroy: v.optional(v.array(v.string()), []),
  restart: v.optional(v.array(v.string()), []),
  machines: v.optional(v.array(v.unknown()), []),
  rebalance: v.optional(v.unknown()),
});

/** Files are confined here too, because a plan with `MachineOf=` would locate another unit. */
export async function plan(call: LimitedCall): Promise<void> {
  const { scope, caller, confinement } = call;
  const body = checked(Plan, await readJson(call.request));
  if (body.machines.length > 0 || body.rebalance !== undefined) {
    throw limitedRefusal(caller, "a plan for machines");
  }
  for (const name of [...body.destroy, ...body.restart]) {
    if (!scope.hasUnit(name)) throw notOwn(call, "unit", name);
  }
  for (const unit of [...body.units, ...(body.deploy ? [body.deploy] : [])]) {
    const { name } = unitName({ name: unit.name });
    const isNew = unit.content !== undefined && scope.isFree("unit", name);
    if (!isNew && !scope.hasUnit(name)) throw notOwn(call, "unit", name);
    if (unit.content !== undefined) confinement.checkStored(scope.project, name, unit.content);
  }
}
