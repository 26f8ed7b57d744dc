import { STOPS_WITH } from "@flotilla/units";

/** The relations between units, by systemd's names, each paired with its inverse. */
const RELATIONS = [
  ["requires", "requiredBy"],
  ["requisite", "requisiteOf"],
  ["wants", "wantedBy"],
  ["bindsTo", "boundBy"],
  ["partOf", "consistsOf"],
  ["upholds", "upheldBy"],
  ["conflicts", "conflictedBy"],
  ["before", "after"],
  ["onFailure", "onFailureOf"],
  ["onSuccess", "onSuccessOf"],
  ["propagatesStopTo", "stopPropagatedFrom"],
  ["propagatesReloadTo", "reloadPropagatedFrom"],
  ["triggers", "triggeredBy"],
  // Symmetric.
  ["joinsNamespaceOf", "joinsNamespaceOf"],
] as const;

/** A relation in either direction. */
export type Relation = (typeof RELATIONS)[number][number];

const INVERSE = Object.fromEntries(
  RELATIONS.flatMap(([one, other]) => [
    [one, other],
    [other, one],
  ]),
) as Readonly<Record<Relation, Relation>>;

export function inverseOf(relation: Relation): Relation {
  return INVERSE[relation];
}

/** The relations along which a restart propagates. */
export const RESTARTED_WITH: readonly Relation[] = STOPS_WITH.map(inverseOf);

/** The relations along which a stop propagates. */
export const STOPPED_WITH: readonly Relation[] = ["propagatesStopTo", ...RESTARTED_WITH];
