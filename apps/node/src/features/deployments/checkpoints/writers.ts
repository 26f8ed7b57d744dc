import type { UnitModel } from "@flotilla/units";
import { writesTo } from "../../backups/index.js";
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
