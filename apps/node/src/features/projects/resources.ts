import type { ProjectResourceKind, ProjectResources } from "@flotilla/client";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { storedFilePrefix, unitPrefix } from "@flotilla/internal/compose";
import type { SecretUse, UnitModel } from "@flotilla/units";
import { attachmentOf, readSecretReference } from "@flotilla/units/internal";
import { RESERVED_UNITS } from "../../state/units/reserved-units.js";

/** Something that a project can own. */
export interface Resource {
  readonly kind: ProjectResourceKind;
  readonly name: string;
}

/** The characters that may follow a project's name in the names of its resources. */
const SEPARATORS = { unit: "-", volume: "_.", secret: "_", config: "_", network: "_" };

/**
 * Returns the name under which a resource is owned. All instances and types of a unit have one
 * owner, because a timer or socket starts the service of its name. So do all tags of an image.
 */
export function ownedName(kind: ProjectResourceKind, name: string): string {
  if (kind === "unit") return name.replace(/@.*$|\.[a-z]+$/, "");
  if (kind === "host") return name.toLowerCase();
  const reference = kind === "image" ? tryParseReference(name) : undefined;
  return reference === undefined
    ? name
    : formatReference(reference).replace(/(:[^:/]*)?(@.*)?$/, "");
}

/** Returns the resources of all kinds as one list. */
export function listedResources(resources: ProjectResources = {}): Resource[] {
  return Object.entries(resources).flatMap(([kind, names]) =>
    names.map((name) => ({ kind, name }) as Resource),
  );
}

/** Returns the key of a resource's owner record. */
export function resourceId({ kind, name }: Resource): string {
  return `${kind}/${ownedName(kind, name)}`;
}

/** Tells whether the owner of this name would also own a unit that Flotilla makes itself. */
export function isReserved(kind: ProjectResourceKind, name: string): boolean {
  if (kind !== "unit") return false;
  const owned = ownedName(kind, name);
  return RESERVED_UNITS.some((unit) => ownedName(kind, unit) === owned);
}

/**
 * Tells whether a name has the form that Compose gives to a project's resources. Name spaces
 * overlap: `shop_a_b` is in those of `shop` and `shop_a`. Host names and reserved names are in none.
 */
export function inNamespace(project: string, kind: ProjectResourceKind, name: string): boolean {
  if (kind === "host" || isReserved(kind, name)) return false;
  if (kind === "image") {
    const repository = ownedName(kind, name);
    // Compose shortens runs of separators, which an image's name cannot have.
    const generated = unitPrefix(project).replace(/[._-]{2,}/g, "-");
    return [generated, `${project}/`].some((start) => repository.startsWith(`localhost/${start}`));
  }
  if ((kind === "secret" || kind === "config") && name.startsWith(storedFilePrefix(project))) {
    return true;
  }
  return [...SEPARATORS[kind]].some((separator) => name.startsWith(project + separator));
}

/** Returns how the names of a project's resources begin. Host names and images have no such rule. */
export function nameStartOf(project: string, kind: ProjectResourceKind): string | undefined {
  return kind === "host" || kind === "image" ? undefined : project + SEPARATORS[kind][0];
}

/** Returns a unit, the containers of its pod, and everything that they name. */
export function resourcesOf(model: UnitModel): Resource[] {
  const { container, flotilla, pod } = model;
  const named = (kind: ProjectResourceKind, names: readonly (string | undefined)[]): Resource[] =>
    names.flatMap((name) => (name ? { kind, name } : []));
  const stored = (kind: "secret" | "config", entries: readonly SecretUse[] = []): Resource[] =>
    entries.flatMap((entry) => {
      const read = readSecretReference(kind, entry, container !== undefined);
      return "message" in read ? [] : { kind, name: read.name };
    });
  const rules = flotilla.ingress ?? [];
  return [
    ...named("unit", [model.name.name]),
    ...named("image", [container?.image]),
    ...named("volume", container?.volumes.map(({ name }) => name) ?? []),
    ...named("network", attachmentOf(model)?.networks.map(({ name }) => name) ?? []),
    ...rules.flatMap(({ host, secrets, basicAuth, forwardAuth }) => [
      ...named("host", [host]),
      ...named("secret", [secrets?.cert, secrets?.key, basicAuth]),
      ...named("unit", [forwardAuth?.unit]),
    ]),
    ...stored("secret", [...(container?.secrets ?? []), ...(flotilla.secrets ?? [])]),
    ...stored("config", flotilla.configs),
    ...(pod?.containers ?? []).flatMap((one) => resourcesOf(one.model)),
  ];
}
