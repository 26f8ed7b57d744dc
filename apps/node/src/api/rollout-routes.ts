import type { RolloutInfo, RolloutRevision, Warning } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import * as v from "valibot";
import { NodeError } from "../errors.js";
import { JobError } from "../job-error.js";
import type { RolloutRecord } from "../state/records.js";
import { givenIn } from "../state/rollouts/file-on.js";
import { newRollout } from "../state/rollouts/new-rollout.js";
import { newRollback } from "../state/rollouts/rollback.js";
import { filesAfter, filesBefore } from "../state/rollouts/rollout-files.js";
import { revisionsOf } from "../state/rollouts/rollout-history.js";
import { surgeOf } from "../state/rollouts/surge.js";
import { checkPodChange } from "../state/units/pods.js";
import {
  checkEdits,
  consequencesOf,
  fenceFor,
  type NamedFile,
  resolveUnit,
  type UnitResolver,
} from "../state/units/unit-resolver.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Registry } from "../state/writes/registry.js";
import { AcceptSchema, refuseUnaccepted } from "./acceptance.js";
import { checked } from "./checked.js";
import { sendJson } from "./http-errors.js";
import { flagOption } from "./query.js";
import { type Call, type CallOf, type Router, readJson } from "./router.js";
import type { DeployChange } from "./unit-changes.js";
import { checkUnit, unitName } from "./unit-routes.js";

const count = (min: number) => v.pipe(v.number(), v.integer(), v.minValue(min));
const PutSchema = v.strictObject({
  content: v.string(),
  atOnce: v.optional(count(1), 1),
  healthyMs: v.optional(count(0), 5_000),
  deadlineMs: v.optional(count(1), 300_000),
  canaries: v.optional(count(0), 0),
  revert: v.optional(v.boolean(), true),
  forceRevert: v.exactOptional(v.boolean()),
  surge: v.exactOptional(v.boolean()),
  accept: AcceptSchema,
});

export interface RolloutRoutesOptions {
  readonly view: ClusterView;
  readonly registry: Registry;
  readonly resolvers?: readonly UnitResolver[];
  readonly deployChange?: DeployChange | undefined;
}

/** The result of a request that changes a unit's version. */
interface Begun {
  readonly warnings: readonly Warning[];
  /** False if a project's deployment has made the whole change without a rollout. */
  readonly hasRollout: boolean;
}

/**
 * Registers the routes that start, show, promote and revert rolling updates. The engine carries
 * them out.
 */
export function rolloutRoutes(router: Router, options: RolloutRoutesOptions): void {
  const answer = ({ response, parameters }: CallOf<"GET /flotilla/v1/rollouts/:name">): void => {
    const { name } = unitName(parameters);
    sendJson(response, 200, rolloutInfo(name, find(name, options), options));
  };
  const infoWith = (name: string, { warnings, hasRollout }: Begun): RolloutInfo => {
    const rollout: RolloutInfo = hasRollout
      ? rolloutInfo(name, find(name, options), options)
      : { name, revision: 0, phase: "done", reason: "", units: [] };
    return warnings.length === 0 ? rollout : { ...rollout, warnings };
  };
  router.on("GET /flotilla/v1/rollouts/:name", answer);
  router.on("GET /flotilla/v1/rollouts/:name/history", ({ response, parameters }) => {
    const { name } = unitName(parameters);
    const revisions = revisionsOf(name, find(name, options)).map(
      ({ revision, hash, phase, content }): RolloutRevision => ({ revision, hash, phase, content }),
    );
    sendJson(response, 200, revisions);
  });
  router.on("PUT /flotilla/v1/rollouts/:name", async (call) => {
    const begun = await begin(call, options);
    sendJson(call.response, 200, infoWith(unitName(call.parameters).name, begun));
  });
  router.on("POST /flotilla/v1/rollouts/:name/promote", async ({ response, parameters }) => {
    const { name } = unitName(parameters);
    const known = find(name, options);
    const { phase } = known;
    if (phase !== "paused") {
      throw new NodeError("unit-differs", `the rollout is ${phase}, not paused`, {
        hint:
          "only a rollout that is paused after its canaries can be promoted; see flotilla " +
          "deploy --canary",
      });
    }
    const strategy = { ...known.strategy, canaries: 0 };
    const promoted = { ...known, phase: "running" as const, strategy, reason: "promoted" };
    await options.registry.putRollout(name, promoted);
    sendJson(response, 200, rolloutInfo(name, find(name, options), options));
  });
  router.on("POST /flotilla/v1/rollouts/:name/revert", async (call) => {
    const begun = await revert(call, options);
    sendJson(call.response, 200, infoWith(unitName(call.parameters).name, begun));
  });
}

/** Starts a rollback. Its warnings are about the files that it restores. */
async function revert(call: Call, options: RolloutRoutesOptions): Promise<Begun> {
  const { view, registry, resolvers = [] } = options;
  const { name } = unitName(call.parameters);
  const keepsProtection = flagOption(call.query, "keepProtection", true);
  const warnings = await checkRollback(name, options);
  const known = find(name, options);
  const rollback = { ...known, ...newRollback(name, known, view) };
  const files = filesBefore(rollback).filter((file) => view.units.has(file.name));
  const undoesFailure = known.phase !== "done";
  warnings.push(...reviewRestored(name, files, { keepsProtection, undoesFailure }, resolvers));

  // The deployment that has started a rollout records its end, so only a finished one needs another.
  if (known.phase === "done") {
    const content = rollback.contents[rollback.before[name] ?? ""] ?? "";
    const strategy = { ...known.strategy, canaries: 0 };
    const change = { type: "rollout", unit: name, content, strategy, isRestored: true } as const;
    const deployed = await options.deployChange?.(change, call);
    if (deployed !== undefined) return { ...deployed, warnings };
  }

  const fencing = fenceFor(resolvers, files, { project: call.caller.project });
  await registry.putRollout(name, rollback, fencing);
  return { warnings, hasRollout: true };
}

/**
 * Returns the warnings about the files that a rollback restores. Throws for an untrusted image or a
 * revoked resource, which must not stop the running version.
 */
async function checkRollback(name: string, options: RolloutRoutesOptions): Promise<Warning[]> {
  const warnings = new Set<Warning>();
  const warn = (line: Warning): void => void warnings.add(line);
  const { view, resolvers = [] } = options;
  const { before, contents } = newRollback(name, find(name, options), view);
  for (const hash of new Set(Object.values(before))) {
    await resolveUnit(resolvers, name, contents[hash] ?? "", warn).catch((error: Error) => {
      if (NodeError.is(error) && error.code === "not-allowed") throw error;
      if (error.cause instanceof JobError && error.cause.code === "untrusted") throw error;
    });
  }
  return [...warnings];
}

interface RestoreFacts {
  readonly keepsProtection: boolean;
  /** The rollout has not succeeded, so it has closed no port. */
  readonly undoesFailure?: boolean;
}

/** Throws if restored files change a protection that must stay. Otherwise warns of all that they open. */
function reviewRestored(
  name: string,
  files: readonly NamedFile[],
  { keepsProtection, undoesFailure = false }: RestoreFacts,
  resolvers: readonly UnitResolver[],
): Warning[] {
  const bypasses = consequencesOf(resolvers, files, { isRestored: true }).map((one) => one.message);
  const ports = resolvers.flatMap((one) =>
    files.flatMap((file) => one.reopenedPorts?.(file) ?? []),
  );
  const opened = undoesFailure ? bypasses : [...bypasses, ...new Set(ports)];
  if (!keepsProtection) return opened.map((message) => requested(`warning: ${message}`));

  const changed = resolvers.flatMap((resolver) => resolver.changedProtection?.(files) ?? []);
  const diagnostics = [...new Set([...changed, ...opened])];
  if (diagnostics.length === 0) return [];
  throw new NodeError("unit-differs", `cannot roll back ${name} with its present protection`, {
    diagnostics,
    hint: "nothing was changed; add --revert-protection to restore the earlier protection too",
  });
}

function find(name: string, { view }: RolloutRoutesOptions): RolloutRecord {
  const found = view.rollouts.get(name)?.value;
  if (found !== undefined) return found;
  throw new NodeError("not-found", `${name} has no rollout`, {
    hint: `flotilla deploy ${name} starts one`,
  });
}

/** Starts a rollout. Its warnings are about the file's references. */
async function begin(call: Call, options: RolloutRoutesOptions): Promise<Begun> {
  const { view, registry, resolvers = [] } = options;
  const name = unitName(call.parameters);
  const {
    content: source,
    accept = [],
    ...strategy
  } = checked(PutSchema, await readJson(call.request));
  checkUnit(name, source);
  checkPodChange(name.name, source, view);
  const warnings = new Set<Warning>();
  const warn = (line: Warning): void => void warnings.add(line);
  const { project } = call.caller;
  const content = await resolveUnit(resolvers, name.name, source, warn, { project });
  const rollout = newRollout(name, content, strategy, view);
  const files = filesAfter(name.name, rollout);
  // Only a rollback to a chosen revision has this option.
  const isRestored = call.query.has("keepProtection");
  if (isRestored) {
    const keepsProtection = flagOption(call.query, "keepProtection");
    for (const line of reviewRestored(name.name, files, { keepsProtection }, resolvers)) warn(line);
  } else {
    checkEdits(resolvers, files);
    refuseUnaccepted(consequencesOf(resolvers, files), { accept });
  }

  const change = { type: "rollout", unit: name.name, content, strategy, isRestored } as const;
  const deployed = await options.deployChange?.(change, { ...call, accept });
  if (deployed !== undefined) return { ...deployed, warnings: [...warnings] };
  await registry.putRollout(name.name, rollout, fenceFor(resolvers, files, { project }));
  return { warnings: [...warnings], hasRollout: true };
}

function rolloutInfo(
  name: string,
  record: RolloutRecord,
  { view }: RolloutRoutesOptions,
): RolloutInfo {
  const { phase, reason, units, hash, given, failure } = record;
  const surge = surgeOf(name, view);
  const updated = (unit: string): boolean => view.units.get(unit)?.value.hash === hash;
  const machines = given === undefined ? [] : [...(view.states.get(name)?.keys() ?? [])].sort();
  const files = givenIn(record, name, view);
  const parts = machines.map((machine) => {
    const has = files[machine];
    return { name, machine, updated: has === undefined ? updated(name) : has === hash };
  });
  const left = units.filter((unit) => view.units.has(unit));
  return {
    name,
    revision: revisionsOf(name, record).at(-1)!.revision,
    phase,
    reason,
    ...(failure && { failure }),
    ...(surge && { surge }),
    units: parts.length > 0 ? parts : left.map((unit) => ({ name: unit, updated: updated(unit) })),
  };
}
