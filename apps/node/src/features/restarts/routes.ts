import type { RollingRestartInfo } from "@flotilla/client";
import type { UnitName } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { unitName } from "../../api/unit-routes.js";
import { NodeError } from "../../errors.js";
import { holdingConditions } from "../../state/ordering/start-conditions.js";
import { encodeRecord } from "../../state/records.js";
import { isExtraInstance } from "../../state/rollouts/surge.js";
import { launchOf } from "../../state/runs/launch.js";
import { isCompletedJob, runOf } from "../../state/runs/run.js";
import { instancesOf } from "../../state/units/instances.js";
import { putOp, unchanged, unknownUnit } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import type { RestartPart, RestartRecord } from "./records.js";

type Context = Pick<FeatureContext, "store" | "keys" | "view" | "models">;

const count = (min: number) => v.pipe(v.number(), v.integer(), v.minValue(min));
const PutSchema = v.strictObject({
  units: v.optional(v.array(v.string())),
  healthyMs: v.optional(count(0), 1_000),
  deadlineMs: v.optional(count(1), 300_000),
  awaitLast: v.optional(v.boolean(), true),
});

/** Adds the routes that start a rolling restart and report its progress. */
export function restartRoutes(router: Router, context: Context): void {
  const { store, keys, view } = context;
  router.on("GET /flotilla/v1/restarts/:name", ({ response, parameters }) => {
    const { name } = unitName(parameters);
    const record = view.records.restart.get(name)?.value;
    if (record === undefined) throw new NodeError("not-found", `${name} has no rolling restart`);
    sendJson(response, 200, infoOf(name, record));
  });
  router.on("PUT /flotilla/v1/restarts/:name", async ({ request, response, parameters }) => {
    const target = unitName(parameters);
    const { name } = target;
    const record = newRestart(target, checked(PutSchema, await readJson(request)), context);
    const known = view.records.restart.get(name);
    if (known?.value.phase === "running") throw inProgress(name);
    const key = keys.of("restart", name);
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, known?.modRevision ?? 0)],
      success: [putOp(key, encodeRecord("restart", record))],
    });
    await view.reaches(revision);
    if (!succeeded) throw inProgress(name);
    sendJson(response, 200, infoOf(name, record));
  });
}

/** Returns the record that starts a rolling restart. Throws NodeError `not-launched` if nothing runs. */
export function newRestart(
  target: UnitName,
  {
    units,
    ...settings
  }: Pick<RestartRecord, "healthyMs" | "deadlineMs" | "awaitLast"> & {
    readonly units?: readonly string[] | undefined;
  },
  context: Pick<Context, "view" | "models">,
): RestartRecord {
  return { parts: partsOf(target, units, context), ...settings, phase: "running", reason: "" };
}

function partsOf(
  { name, isTemplate }: UnitName,
  chosen: readonly string[] | undefined,
  { view, models }: Pick<Context, "view" | "models">,
): RestartPart[] {
  const all = isTemplate ? instancesOf(name, view) : [name];
  if (!view.units.has(name) && !all.some((unit) => view.units.has(unit))) throw unknownUnit(name);
  const [known, wanted] = [
    new Set(all),
    new Set(chosen ?? all.filter((unit) => !isExtraInstance(unit, view))),
  ];
  const other = chosen?.find((unit) => !known.has(unit));
  if (other !== undefined) {
    throw new NodeError("bad-request", `units: ${other} is not an instance of ${name}`);
  }
  const parts = all.flatMap((unit): RestartPart[] => {
    const file = view.units.get(unit)?.value;
    const runs = launchOf(view, unit) !== undefined && !isCompletedJob(runOf(view, unit));
    if (file === undefined || !runs || !wanted.has(unit)) return [];
    const { model } = models.get(unit, file);
    const machines = [...(view.states.get(unit)?.keys() ?? [])]
      .filter((machine) => holdingConditions(model, machine, view).length === 0)
      .sort();
    if (machines.length === 0) return [];
    if (!model?.fleet.global) return [{ unit, restarted: false }];
    return machines.map((machine) => ({ unit, machine, restarted: false }));
  });
  if (parts.length > 0) return parts;
  throw new NodeError("not-launched", `cannot restart ${name}: it runs on no machine`, {
    hint: "flotilla start starts stopped units; flotilla explain shows why a unit has no machine",
  });
}

function inProgress(name: string): NodeError {
  return new NodeError("unit-differs", `a rolling restart of ${name} is in progress`, {
    reason: "restart-in-progress",
    hint: "wait for it to finish",
  });
}

function infoOf(
  name: string,
  { phase, reason, failure, parts }: RestartRecord,
): RollingRestartInfo {
  const units = parts.map(({ unit, machine, restarted }) => ({
    name: unit,
    ...(machine && { machine }),
    restarted,
  }));
  return { name, phase, reason, ...(failure && { failure }), units };
}
