import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { isValidUnitName, parseUnitName } from "@flotilla/units";
import type { Logger } from "pino";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { claimFence, claimsByName } from "../../../state/data/claims.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { encodeRecord, type RolloutRecord } from "../../../state/records.js";
import { unitWithKeptVersion } from "../../../state/rollouts/kept-version.js";
import { newRollout } from "../../../state/rollouts/new-rollout.js";
import { replicasOf, startsFirst } from "../../../state/rollouts/surge.js";
import { isFinishedGlobal, keepFinished } from "../../../state/runs/keep-result.js";
import { nextFile } from "../../../state/units/next-file.js";
import { podOf } from "../../../state/units/pods.js";
import { revokedIn, type UnitResolver } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged, unitHash } from "../../../state/writes/registry.js";
import { deletionsMax } from "../../../store/txn-limit.js";
import { currentVersion, referenceOf, type Use, usesOf, valueId } from "../usage.js";
import { noNewUses, valueKey } from "../vault.js";
import { nextUpdate, repin, type UnitGroup } from "./next-update.js";

/** The parts of the daemon that {@link SecretController} uses. */
export interface SecretControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly resolvers?: readonly UnitResolver[];
  readonly log: Logger;
}

/** The defaults of `flotilla deploy`. */
const STRATEGY = { atOnce: 1, healthyMs: 5_000, deadlineMs: 300_000 };

/** Rolls units whose secrets changed, and deletes versions that nothing needs. It needs no key. */
export class SecretController implements Controller {
  readonly #options: SecretControllerOptions;
  readonly #attempts: Attempts;
  #cached: { readonly version: number; readonly uses: Map<string, Use[]> } | undefined;

  constructor(options: SecretControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts("update the secrets of", options.log);
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view } = this.#options;
    if (view.records.secret.size + view.records.config.size === 0) return undefined;
    const groups = new Set<string>();
    for (const [reference, uses] of this.#uses()) {
      const current = currentVersion(view, reference);
      for (const { by, name, version } of uses) {
        // A pod has the pins of its containers, and is updated in their place.
        const isDue = by === "unit" && version !== current && isValidUnitName(name);
        if (isDue && podOf(view.units.get(name)?.value.content) === undefined) {
          groups.add(parseUnitName(name).template ?? name);
        }
      }
    }
    const wait = await this.#attempts.each(groups, (name) => this.#update(name, leadership));
    await this.#collect(leadership);
    return wait;
  }

  /** Finding the uses reads every unit file, so it is repeated only after one has changed. */
  #uses(): Map<string, Use[]> {
    const { view } = this.#options;
    const version = view.versionOf("unit", "rollout");
    if (this.#cached?.version !== version) this.#cached = { version, uses: usesOf(view) };
    return this.#cached.uses;
  }

  #group(name: string): UnitGroup {
    const { view } = this.#options;
    const { isTemplate } = parseUnitName(name);
    const names = [name, ...(isTemplate ? replicasOf(name, view) : [])];
    const files = new Map<string, string>();
    for (const unit of names) {
      const content = view.units.get(unit)?.value.content;
      if (content !== undefined) files.set(unit, content);
    }
    const rollouts = names.flatMap((unit) => view.rollouts.get(unit)?.value ?? []);
    return { name, isTemplate, files, rollouts };
  }

  async #update(group: string, leadership: number): Promise<undefined> {
    const { keys, view, log, resolvers = [] } = this.#options;
    const units = this.#group(group);
    const revoked = [...units.files]
      .flatMap(([unit, file]) => revokedIn(resolvers, unit, file))
      .map(({ kind, name }) => `${kind}:${name}`);
    const current = (reference: string): string | undefined =>
      revoked.includes(reference) ? undefined : currentVersion(view, reference);
    const update = nextUpdate(units, current);
    if (update === undefined) return;
    // A finished global service is updated once it starts again.
    if (isFinishedGlobal(view, update.name, update.content)) return;
    // The record of a global unit has the image that its failed update did not return to.
    if (unitWithKeptVersion(update.name, view) === update.name) return;
    // A rollout would run a finished container again. This write starts the next pass.
    for (const [unit, file] of units.files) {
      const next = repin(file, current);
      const write = next.changed.length > 0 && keepFinished(this.#options, unit, next.content);
      if (write) return void (await this.#write(leadership, write.compare, write.success));
    }
    const { type, name, content, changed } = update;
    const file = nextFile(view, name, { content, hash: unitHash(content) });
    const put =
      type === "rewrite"
        ? putOp(keys.unit(name), encodeRecord("unit", file))
        : putOp(keys.rollout(name), encodeRecord("rollout", this.#rollout(name, content, changed)));
    const exists = unchanged(keys.unit(name), view.units.get(name)?.modRevision ?? 0);
    if (await this.#write(leadership, [exists], [put])) {
      log.info({ unit: name, changed }, "updating a unit whose secrets changed");
    }
  }

  /** Keeps the pace of the unit's last deployment, but never waits for a promotion. */
  #rollout(name: string, content: string, changed: readonly string[]): RolloutRecord {
    const { view } = this.#options;
    const last = view.rollouts.get(name)?.value.strategy ?? STRATEGY;
    const surge = startsFirst(name, view);
    const strategy = { ...last, canaries: 0, revert: true, surge };
    const reason = `${changed.map((reference) => reference.replace(":", " ")).join(", ")} changed`;
    return {
      ...newRollout(parseUnitName(name), content, strategy, view),
      cause: "cluster",
      reason,
    };
  }

  /** Deletes the unused versions of one secret. The write starts the next pass. */
  async #collect(leadership: number): Promise<void> {
    const { keys, view } = this.#options;
    if (!view.canReadAll()) return;
    for (const kind of ["secret", "config"] as const) {
      let claims: ReadonlyMap<string, unknown> | undefined;
      const isClaimed = (value: string): boolean => {
        claims ??= claimsByName(view, kind);
        return claims.has(value);
      };
      for (const [name, { value, modRevision }] of view.records[kind]) {
        if (value.versions.length === 1) continue;
        const reference = referenceOf(kind, name);
        // Most versions have a unit, which is known without reading every file again.
        const running = new Set(
          this.#uses()
            .get(reference)
            ?.map(({ version }) => version),
        );
        const unused = value.versions
          .slice(0, -1)
          .filter((version) => !running.has(version))
          .filter((version) => !isClaimed(`${name}/${version}`))
          .slice(0, deletionsMax(this.#options.store) - 1);
        if (unused.length === 0) continue;
        const versions = value.versions.filter((version) => !unused.includes(version));
        const key = keys.of(kind, name);
        const fence = claimFence(this.#options);
        const success = [
          fence.write,
          putOp(key, encodeRecord(kind, { ...value, versions })),
          ...unused.map((version) => deleteOp(valueKey(keys, valueId(reference, version)))),
        ];
        await this.#write(leadership, [unchanged(key, modRevision), fence.compare], success);
        return;
      }
    }
  }

  /** Writes only if this engine leads and no unit or rollout changed since the decision. */
  async #write(leadership: number, guards: Compare[], success: RequestOp[]): Promise<boolean> {
    const { keys, view } = this.#options;
    const compare = [...noNewUses(keys, view), ...guards];
    return (await commit(this.#options, leadership, { compare, success })).succeeded;
  }
}
