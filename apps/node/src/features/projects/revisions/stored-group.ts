// A revision stores a definition as its rendered text. That loses nothing, is a third of the size of its
// JSON, and is what a manager of release 0.7.0 reads.

import { readDefinition, renderDefinition } from "@flotilla/units/internal";
import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";
import type { UnitGroup } from "./deployed-state.js";

/** The stored form of a {@link UnitGroup}. */
export type StoredGroup = Omit<UnitGroup, "definition"> & { readonly content: string };

/** Decodes a stored group. */
export const UnitGroupSchema: v.GenericSchema<StoredGroup, UnitGroup> = v.pipe(
  fields({
    name: v.string(),
    service: v.string(),
    content: v.string(),
    units: v.record(v.string(), v.picklist(["inactive", "loaded", "launched"])),
    isAutoscaled: v.boolean(),
  }),
  v.transform(({ content, ...group }) => ({
    ...group,
    definition: readDefinition(group.name, content),
  })),
);

/** Encodes a group. */
export function storedGroup({ definition, ...group }: UnitGroup): StoredGroup {
  return { ...group, content: renderDefinition(definition) };
}
