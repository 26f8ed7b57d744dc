import type { UnitModel } from "@flotilla/units";
import type { Part } from "./records.js";

/** A volume or a host path. */
export type Place = Pick<Part, "name" | "owner" | "covers">;

/** Tells whether a unit can change the data in one of these places. */
export function isWriter(model: UnitModel, places: readonly Place[]): boolean {
  return places.some(({ name, owner, covers = [] }) =>
    [name, ...covers].some((one) =>
      writesTo(model, {
        type: one.startsWith("/") ? "path" : "volume",
        name: one,
        ...(owner && { owner }),
      }),
    ),
  );
}

/** Tells whether `path` is `outer` or lies in it. */
export function isWithin(path: string, outer: string): boolean {
  return `${path}/`.startsWith(outer.endsWith("/") ? outer : `${outer}/`);
}

/** Tells whether a unit can change an item's data. */
export function writesTo(
  model: UnitModel,
  { type, name, owner }: Pick<Place, "name" | "owner"> & { readonly type: "volume" | "path" },
): boolean {
  if (owner !== undefined) return owner.unit === model.name.name;
  const { volumes = [], binds = [] } = model.pod ?? model.container ?? {};
  if (type === "volume") return volumes.some((one) => one.name === name && !one.readOnly);
  return binds.some(({ source, readOnly }) => !readOnly && isWithin(source, name));
}

/** Returns why a path of a machine is no part of an application's data, if it is not. */
export function whyNotData(path: string): string | undefined {
  if (!path.startsWith("/")) return "its place depends on the machine";
  const isSystem = /^\/(?:boot|lib|usr|var|var\/lib|var\/log|var\/lib\/docker)?\/?$/.test(path);
  return isSystem ? "it belongs to the machine's system" : undefined;
}
