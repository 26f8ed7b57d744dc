import type { ProjectResourceKind } from "@flotilla/client";
import { isConfined } from "../../../state/capabilities/confined.js";
import type { FeatureContext } from "../../feature.js";
import { listVolumes } from "../../volumes/index.js";
import type { Ownership } from "../ownership.js";
import { inNamespace, resourceId } from "../resources.js";

/** The parts of the daemon that a {@link Scope} reads. */
export interface ScopeSource extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Ownership;
}

/** The point from which a name belongs to its present owner. */
export interface OwnedSince {
  /** Milliseconds since the epoch. */
  readonly time: number;
  readonly revision: number;
}

const UNIT_NAME =
  /(?<![\w:.@\\-])[\w:.@\\-]{1,255}\.(?:service|container|pod|socket|timer|path|mount|target)\b/g;

/** Returns the names of units that occur in a text. */
export function unitNamesIn(text: string): Set<string> {
  return new Set(text.match(UNIT_NAME));
}

/** The part of the cluster that belongs to one project. */
export class Scope {
  readonly project: string;
  readonly #source: ScopeSource;

  constructor(project: string, source: ScopeSource) {
    this.project = project;
    this.#source = source;
  }

  /** Tells whether the project owns a unit. */
  readonly hasUnit = (name: string): boolean => this.owns("unit", name);

  owns(kind: ProjectResourceKind, name: string): boolean {
    return this.#source.ownership.ownerOf(kind, name) === this.project;
  }

  /** Tells whether the project owns a resource or has a grant for it. */
  mayUse(kind: ProjectResourceKind, name: string): boolean {
    return this.#source.ownership.mayUse(this.project, kind, name);
  }

  /** Tells whether a name is in the project's name space, and nothing else has it. */
  isFree(kind: ProjectResourceKind, name: string): boolean {
    const { ownership } = this.#source;
    if (!inNamespace(this.project, kind, name)) return false;
    return ownership.ownerOf(kind, name) === undefined && !ownership.exists(kind, name);
  }

  /** Tells whether a limited caller has deployed a unit's present file. */
  isConfined(unit: string): boolean {
    return isConfined(this.#source.view.units.get(unit)?.value.content ?? "");
  }

  /** Anonymous volumes have no owner record. They belong to the project of their unit. */
  hasAnonymousVolume(name: string): boolean {
    const copies = listVolumes(this.#source).filter((copy) => copy.name === name);
    return (
      copies.length > 0 && copies.every((one) => one.anonymous && one.units.every(this.hasUnit))
    );
  }

  /** Tells whether the project's units declare a discovery service, and no others do. */
  hasService(service: string): boolean {
    const { view, models } = this.#source;
    const units = [...view.units].filter(
      ([name, { value }]) =>
        value.content.includes("Service=") &&
        models.get(name, value).model?.flotilla.service === service,
    );
    return units.length > 0 && units.every(([name]) => this.hasUnit(name));
  }

  /** Journals and events outlast a unit, so a name's new owner sees only those of its own time. */
  ownedSince(kind: ProjectResourceKind, name: string): OwnedSince {
    const owner = this.#source.view.records.owner.get(resourceId({ kind, name }));
    const time = owner?.value.since;
    return owner && time !== undefined
      ? { time, revision: owner.createRevision }
      : { time: 0, revision: 0 };
  }

  /** Replaces the names of other units in a text, except the `known` ones. */
  conceal(text: string, known?: ReadonlySet<string>): string {
    return text.replace(UNIT_NAME, (name) =>
      this.hasUnit(name) || this.isFree("unit", name) || known?.has(name)
        ? name
        : "a container outside the project",
    );
  }
}
