import type { EventSources } from "../../api/events/cluster-event.js";

/** Reports each decision of an autoscaler. */
export const scalingEvents: EventSources = {
  autoscaler({ name, after }) {
    const decision = after?.decisions[0];
    if (decision === undefined) return undefined;
    const { kind, from, to, reason } = decision;
    return { type: "autoscale", unit: name, kind, from, to, reason };
  },
};
