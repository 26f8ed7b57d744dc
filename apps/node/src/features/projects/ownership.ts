import type { ProjectResourceKind } from "@flotilla/client";
import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isThere, putOp, unchanged } from "../../state/writes/registry.js";
import { wildcardOf } from "../../wildcard.js";
import { listVolumes } from "../volumes/index.js";
import { hasLapsed } from "./grant-identity.js";
import { coversHost } from "./grants.js";
import type { CopyRecord, ProjectRecord } from "./records.js";
import { inNamespace, isReserved, ownedName, resourceId, resourcesOf } from "./resources.js";

/** The parts of the daemon that {@link Ownership} uses. */
export interface OwnershipOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
}

/** Decides which project owns a resource, and which may use it. It needs a manager's view. */
export class Ownership {
  readonly #options: OwnershipOptions;
  #existing: { readonly version: number; readonly ids: ReadonlySet<string> } | undefined;

  constructor(options: OwnershipOptions) {
    this.#options = options;
  }

  /** Returns a project's record. */
  project(name: string): ProjectRecord | undefined {
    return this.#options.view.records.project.get(name)?.value;
  }

  /** Tells whether the units of the folder with this name are the project's. They are until it has a record. */
  takesFolder(name: string): boolean {
    const record = this.project(name);
    return record === undefined || record.isFolder === true;
  }

  /** Returns a project's settings if it is a copy of another. It stays one until it is removed. */
  copy(name: string): CopyRecord | undefined {
    return this.project(name)?.copy;
  }

  /** Returns the project that owns a resource. A unit may have any instance, and an image any tag. */
  ownerOf(kind: ProjectResourceKind, name: string): string | undefined {
    // Releases up to 0.5.0 may have given such a name an owner.
    if (isReserved(kind, name)) return undefined;
    return this.#options.view.records.owner.get(resourceId({ kind, name }))?.value.project;
  }

  /** Returns when a name got its present owner, or 0 if its past is the owner's too. */
  since(kind: ProjectResourceKind, name: string): number {
    return this.#options.view.records.owner.get(resourceId({ kind, name }))?.value.since ?? 0;
  }

  /** Tells whether a project owns a resource or has a grant for it. */
  mayUse(project: string, kind: ProjectResourceKind, name: string): boolean {
    const owner = this.ownerOf(kind, name);
    if (owner === project) return true;
    const record = this.project(project);
    if (record === undefined || kind === "unit") return false;
    const { grants } = record;
    const owned = ownedName(kind, name);
    if (grants[`${kind}s`].includes(owned)) {
      return !hasLapsed(this.#options.view, record, resourceId({ kind, name }));
    }
    // A wildcard does not cover the host names that other projects have.
    if (kind !== "host" || (owner !== undefined && !this.#isCopyOf(owner, project))) return false;
    return grants.hosts.some((host) => coversHost(host, owned));
  }

  /**
   * Tells whether an image has an owner, and a name that is derived from that one's or this project's, as
   * in `localhost/shop-web`. The project may have a private tag of every other name.
   */
  isDerivedImage(project: string, name: string): boolean {
    const owner = this.ownerOf("image", name);
    return owner !== undefined && [owner, project].some((one) => inNamespace(one, "image", name));
  }

  /** Tells whether a project may publish every port from `first` to `last`. */
  mayPublish(project: string, protocol: string, first: number, last: number = first): boolean {
    const ranges = (this.project(project)?.grants.ports ?? [])
      .filter((grant) => grant.endsWith(`/${protocol}`))
      .map((grant) => grant.split("-").map((port) => Number.parseInt(port, 10)))
      .sort((a, b) => a[0]! - b[0]!);
    let next = first;
    for (const range of ranges) if (range[0]! <= next) next = Math.max(next, range.at(-1)! + 1);
    return next > last;
  }

  /** Tells whether a resource exists, or a unit names it. */
  exists(kind: ProjectResourceKind, name: string): boolean {
    return this.#existingIds().has(resourceId({ kind, name }));
  }

  /** Returns the reason why {@link Ownership.claim} would fail, or undefined if it would succeed. */
  whyNotClaim(project: string, kind: ProjectResourceKind, name: string): string | undefined {
    const owner = this.ownerOf(kind, name);
    if (owner === project) return undefined;
    if (this.project(project) === undefined) return `project ${project} does not exist`;
    if (kind === "host") {
      const isFree =
        owner === undefined
          ? !this.exists(kind, name) && !this.#isBelowOthersWildcard(project, name)
          : this.#isCopyOf(owner, project);
      if (!this.mayUse(project, kind, name)) return `it is not granted to project ${project}`;
      return isFree ? undefined : "it is in use outside the project";
    }
    if (isReserved(kind, name)) return "its name is reserved for Flotilla";
    if (!inNamespace(project, kind, name)) return `its name is outside project ${project}`;
    const isDamaged = this.#options.view.isUnreadable("owner", resourceId({ kind, name }));
    if (owner !== undefined || isDamaged) return "it belongs to another project";
    if (this.exists(kind, name)) return "it exists outside the project";
    // Otherwise shop could take shop_a_data before shop_a needs it.
    const isForOther = [...this.#options.view.records.project.keys()].some(
      (other) => other.length > project.length && inNamespace(other, kind, name),
    );
    return isForOther ? "its name is reserved for another project" : undefined;
  }

  /** Makes a project the owner of a new resource. Throws NodeError `not-allowed` if it cannot be. */
  async claim(project: string, kind: ProjectResourceKind, name: string): Promise<void> {
    const { store, keys, view } = this.#options;
    if (this.ownerOf(kind, name) === project) return;
    if (this.whyNotClaim(project, kind, name) === undefined) {
      const key = keys.of("owner", resourceId({ kind, name }));
      const ofCopy = view.records.owner.get(resourceId({ kind, name }));
      const { revision } = await store.txn({
        compare: [unchanged(key, ofCopy?.modRevision ?? 0), isThere(keys.of("project", project))],
        success: [putOp(key, encodeRecord("owner", { project, since: Date.now() }))],
      });
      await view.reaches(revision);
      if (this.ownerOf(kind, name) === project) return;
    }
    const reason = this.whyNotClaim(project, kind, name) ?? "it was changed concurrently";
    throw new NodeError("not-allowed", `cannot use ${kind} ${name}: ${reason}`, {
      hint: "choose another name, or ask an admin for a grant (flotilla project grant)",
    });
  }

  /** Tells whether others serve a host name through a wildcard, and the project's grant is wider. */
  #isBelowOthersWildcard(project: string, host: string): boolean {
    const wildcard = wildcardOf(host).toLowerCase();
    const granted = this.project(project)?.grants.hosts ?? [];
    if (granted.includes(ownedName("host", host)) || granted.includes(wildcard)) return false;
    const owner = this.ownerOf("host", wildcard);
    if (owner === undefined) return this.exists("host", wildcard);
    return owner !== project && !this.#isCopyOf(owner, project);
  }

  /** A copy gives a host name up to its source. */
  #isCopyOf(other: string, project: string): boolean {
    return this.copy(other)?.from === project;
  }

  #existingIds(): ReadonlySet<string> {
    const { view, models } = this.#options;
    const version = view.versionOf(
      ...(["unit", "volume", "volumeName", "volumeCopy", "secret", "config", "imageTag"] as const),
    );
    if (this.#existing?.version === version) return this.#existing.ids;
    const { secret, config, imageTag: image } = view.records;
    const ids = new Set<string>();
    for (const [kind, records] of Object.entries({ secret, config, image })) {
      for (const name of records.keys()) {
        ids.add(resourceId({ kind: kind as ProjectResourceKind, name }));
      }
    }
    // The next owner of a name would get its orphaned copies, and a unit's anonymous volumes.
    for (const { name, anonymous, units } of listVolumes(this.#options)) {
      ids.add(resourceId({ kind: "volume", name }));
      if (anonymous) ids.add(resourceId({ kind: "unit", name: units[0] ?? "" }));
    }
    const seen = new Set<string>();
    for (const [name, { value }] of view.units) {
      ids.add(resourceId({ kind: "unit", name }));
      // Instances of one file name the same resources, unless it has specifiers.
      if (seen.has(value.hash)) continue;
      if (!value.content.includes("%")) seen.add(value.hash);
      const { model } = models.get(name, value);
      for (const resource of model ? resourcesOf(model) : []) ids.add(resourceId(resource));
    }
    this.#existing = { version, ids };
    return ids;
  }
}
