import type { ClusterEvent } from "@flotilla/client";
import { fairShare } from "./fair-share.js";
import { groupBy } from "./model.js";

const SUBJECT_EVENTS_MAX = 500;
const EVENTS_MAX = 5_000;

/** Drops the oldest events of the busiest services, so that those cannot push out all others. Newest first. */
export function boundEvents<E extends ClusterEvent>(events: readonly E[]): E[] {
  const groups = [...groupBy(events, subjectOf).values()];
  const sizes = groups.map(({ length }) => length);
  const share = Math.min(SUBJECT_EVENTS_MAX, fairShare(sizes, EVENTS_MAX));
  const kept = new Set(groups.flatMap((group) => group.slice(0, share)));
  return events.filter((event) => kept.has(event)).slice(0, EVENTS_MAX);
}

/** A service's replicas and one-off containers count as one. Events without a unit go by their type. */
function subjectOf(event: ClusterEvent): string {
  return "unit" in event ? event.unit.replace(/@.*|-run-[0-9a-f]+\.service$/, "") : event.type;
}
