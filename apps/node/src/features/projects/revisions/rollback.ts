import { type Pins, type ProjectRollback, splitPins, withPins } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { Compare } from "@flotilla/kv";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { JobError } from "../../../job-error.js";
import { CONFINED_PIN } from "../../../state/confined.js";
import { nested, transactions } from "../../../state/guarded-writes.js";
import { checkPodChange, podOf } from "../../../state/pods.js";
import { encodeRecord } from "../../../state/records.js";
import { noneUnder, putOp, unchanged } from "../../../state/registry.js";
import { parseUnit } from "../../../state/unit-models.js";
import { resolveUnit, type UnitResolver } from "../../../state/unit-resolver.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/unreadable.js";
import { REQUEST_BYTES } from "../../../store/node-store.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import { currentVersion } from "../../secrets/index.js";
import { usageByResource } from "../adoption.js";
import type { Confinement } from "../confinement/index.js";
import { unknownProject } from "../project-writer.js";
import { type Resource, resourceId, resourcesOf } from "../resources.js";
import { changedServices, deployedGroups, type UnitGroup, versionOf } from "./deployed-state.js";
import { planRollback } from "./plan-rollback.js";
import type { RevisionLog, RevisionLogOptions, StoredRevision } from "./revision-log.js";

/** The parts of the daemon that {@link Rollbacks} uses. */
export interface RollbackOptions extends RevisionLogOptions {
  readonly revisions: RevisionLog;
  readonly confinement: Confinement;
  readonly resolvers: readonly UnitResolver[];
  readonly hasImage: (digest: string) => boolean;
}

/** How often a rollback is planned if the project's units change meanwhile. */
const ATTEMPTS = 10;

/** Restores revisions. After one transaction, the engine's ordinary rollouts do the rest. */
export class Rollbacks {
  readonly #options: RollbackOptions;

  constructor(options: RollbackOptions) {
    this.#options = options;
  }

  /** Starts a rollback. Throws NodeError before any unit changes if the revision cannot be restored. */
  async start(
    project: string,
    number: number | undefined,
    caller: Caller,
  ): Promise<ProjectRollback> {
    const { view, revisions } = this.#options;
    await view.refresh();
    await revisions.catchUp(project);
    const target = this.#choose(project, await revisions.stored(project), number);
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const result = await this.#attempt(project, target, caller);
      if (result !== undefined) return result;
    }
    throw new NodeError(
      "project-conflict",
      `project ${project} is being changed by another client`,
      {
        hint: "try again",
      },
    );
  }

  #choose(project: string, stored: StoredRevision[], number: number | undefined): StoredRevision {
    const { view } = this.#options;
    const deployed = deployedGroups(project, this.#options);
    const hasFailed = ({ name, content }: UnitGroup): boolean => {
      const { phase = "", hash = "", contents = {} } = view.rollouts.get(name)?.value ?? {};
      const isRejected = ["failed", "reverting", "reverted"].includes(phase);
      return isRejected && versionOf(contents[hash] ?? "") === versionOf(content);
    };
    const found = stored.findLast(({ revision, groups }) =>
      number === undefined
        ? changedServices(deployed, groups).length > 0 && !groups.some(hasFailed)
        : revision === number,
    );
    if (found !== undefined) return found;
    const problem = number === undefined ? "no earlier revision" : `no revision ${number}`;
    throw new NodeError("project-conflict", `project ${project} has ${problem}`, {
      hint: "flotilla compose history lists the revisions that are kept",
    });
  }

  /** Resolves to undefined if the project has changed between the checks and the write. */
  async #attempt(
    project: string,
    target: StoredRevision,
    caller: Caller,
  ): Promise<ProjectRollback | undefined> {
    const { store, keys, view, revisions, writer } = this.#options;
    const restores = target.revision;
    const known = view.records.project.get(project);
    if (known === undefined) throw unknownProject(project);
    const guards = this.#unitsUnchanged(project);
    const deployed = deployedGroups(project, this.#options);
    const changed = changedServices(deployed, target.groups);
    if (changed.length === 0) return { restores, rollouts: [], created: [], destroyed: [] };
    const wanted = target.groups.map((group) => this.#repinned(group, caller));
    const touched = wanted.filter(({ service }) => changed.includes(service));
    this.#refuseMissing(project, target, touched);
    const { groups, writes, ...effects } = planRollback(deployed, wanted, this.#options);
    const planned = groups.filter(({ service }) => changed.includes(service));
    if (caller.project !== undefined) await this.#confine(project, planned, effects.destroyed);
    for (const group of touched) await this.#admit(project, group);
    const stored = await revisions.stored(project);
    const origin = { author: caller.name, cause: "rollback", restores, at: Date.now() };
    const next = revisions.build(known.value, stored, groups, origin);
    const { record, also = [] } = revisions.append(project, known.value, stored, next);
    const key = keys.of("project", project);
    // Only a project with about a thousand new replicas needs more than one transaction.
    const [first = [], ...rest] = transactions(writes, REQUEST_BYTES / 4, txnOpsMax(store));
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, known.modRevision), ...guards],
      success: [putOp(key, encodeRecord("project", record)), ...also, ...nested(first)],
    });
    await view.reaches(revision);
    if (!succeeded) return undefined;
    await writer.commit(rest.flat());
    return { restores, revision: next.revision, ...effects };
  }

  #unitsUnchanged(project: string): Compare[] {
    const { keys, view } = this.#options;
    return [keys.unit(`${project}-`), keys.rollout(`${project}-`)].map((prefix) => ({
      ...noneUnder(prefix),
      target: "mod",
      result: "less",
      revision: view.revision + 1,
    }));
  }

  /** Compose gives each value of its secrets a new name. An external secret keeps its current value. */
  #repinned(group: UnitGroup, caller: Caller): UnitGroup {
    const pins: Pins = Object.fromEntries(
      Object.entries(splitPins(group.content).pins).map(([reference, version]) => [
        reference,
        currentVersion(this.#options.view, reference) ?? version,
      ]),
    );
    const isConfined = caller.project !== undefined && group.name.endsWith(".service");
    const content = withPins(group.content, {
      ...pins,
      ...(isConfined && { [CONFINED_PIN]: "required" }),
    });
    return { ...group, content };
  }

  #refuseMissing(project: string, target: StoredRevision, groups: readonly UnitGroup[]): void {
    const { view, models, ownership } = this.#options;
    const problems = new Set<string>();
    for (const group of groups) {
      const { name, service, content, units } = group;
      const lacks = (what: string): unknown => problems.add(`${service}: ${what} no longer exists`);
      for (const [key, version] of Object.entries(splitPins(content).pins)) {
        const [kind, reference] = key.split(/:(.*)/);
        if (kind === "image" && !this.#options.hasImage(version)) {
          lacks(`the image ${reference}@${version}`);
        } else if ((kind === "secret" || kind === "config") && !currentVersion(view, key)) {
          lacks(`the ${kind} ${reference}`);
        }
      }
      // A unit would recreate a missing volume, and start without its data.
      for (const { kind, name: volume } of resourcesIn(group)) {
        const isGone = target.volumes.includes(volume) && !view.records.volume.has(volume);
        if (kind === "volume" && isGone) lacks(`the volume ${volume}`);
      }
      for (const unit of [name, ...Object.keys(units)]) {
        refuseUnreadable(unreadableOfUnit(view, unit));
        const file = view.units.get(unit)?.value;
        const user = file && (models.get(unit, file).compose?.project ?? "");
        const owners = [user, ownership.ownerOf("unit", unit)];
        if (owners.some((owner) => owner !== undefined && owner !== project)) {
          problems.add(`${service}: the name ${name} is now in use outside the project`);
        } else if (podOf(file?.content) !== undefined) {
          problems.add(`${service}: it has joined a pod since; remove it with compose down first`);
        }
      }
      if (problems.size === 0) checkPodChange(name, content, view);
    }
    if (problems.size === 0) return;
    const message = `cannot restore revision ${target.revision} of project ${project}`;
    throw new NodeError("project-conflict", message, {
      diagnostics: [...problems],
      hint: "nothing was changed; choose another revision, or run up with the earlier Compose file",
    });
  }

  /** The project's grants and limits may have changed since, or an admin may have made the revision. */
  async #confine(
    project: string,
    groups: readonly UnitGroup[],
    destroyed: readonly string[],
  ): Promise<void> {
    const { confinement, ownership, view } = this.#options;
    const files = groups.map(({ name, content, units }) => ({
      name,
      content,
      ...(name.includes("@.") && { instances: Object.keys(units).length }),
    }));
    const emptied = destroyed
      .filter((name) => name.includes("@.") && view.units.has(name))
      .map((name) => ({ name, content: view.units.get(name)!.value.content, instances: 0 }))
      .filter((file) => confinement.review(project, [file]).length === 0);
    const refusals = confinement.review(project, [...files, ...emptied]);
    if (refusals.length > 0) {
      throw new NodeError("not-allowed", `the revision is not allowed in project ${project}`, {
        diagnostics: refusals.map(
          ({ file, line, key, reason, hint }) =>
            `${file}:${line}: ${key}: ${reason}\n  hint: ${hint}`,
        ),
      });
    }
    for (const { kind, name } of groups.flatMap(resourcesIn)) {
      const isFree = ownership.whyNotClaim(project, kind, name) === undefined;
      if (isFree && kind !== "image") await ownership.claim(project, kind, name);
    }
  }

  /** Applies the checks of a new deployment, such as those of signatures and ingress routes. */
  async #admit(project: string, group: UnitGroup): Promise<void> {
    try {
      await resolveUnit(this.#options.resolvers, group.name, group.content);
    } catch (error) {
      const isUntrusted = error instanceof Error && error.cause instanceof JobError;
      // A route may be held by a service that this rollback changes or removes.
      if (
        !isUntrusted &&
        /Ingress=/.test(messageOf(error)) &&
        this.#hasHostsAlone(project, group)
      ) {
        return;
      }
      throw error;
    }
  }

  #hasHostsAlone(project: string, group: UnitGroup): boolean {
    const usage = usageByResource(this.#options);
    const hosts = resourcesIn(group).filter(({ kind }) => kind === "host");
    const users = hosts.flatMap((host) => [...(usage.get(resourceId(host))?.users ?? [])]);
    return users.every((user) => user === project);
  }
}

function resourcesIn({ name, content }: UnitGroup): Resource[] {
  const { model } = parseUnit(name, content);
  return model === undefined ? [] : resourcesOf(model);
}
