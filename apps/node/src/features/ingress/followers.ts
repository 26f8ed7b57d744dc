import type { FollowerRules } from "../../api/feed/feed-records.js";
import type { Audience } from "../../state/kinds/kind.js";
import { observerTopics } from "../../state/topics.js";

/** A machine that can run Caddy follows this topic: routes, backends, certificates and addresses. */
export const PROXY_TOPIC = "ingress";

/** Routes come from the units with `Ingress=`. A container in a pod has its pod's address. */
export const INGRESS_FOLLOWERS: FollowerRules = {
  unit({ name, value, models }) {
    const model = value.content.includes("Ingress") ? models.get(name, value).model : undefined;
    if (model?.flotilla.ingress === undefined || model.name.isTemplate) return { topics: [] };
    const units = [name, model.container?.pod?.unit ?? []].flat();
    return { topics: [], links: [[PROXY_TOPIC, units.flatMap(observerTopics)]] };
  },
};

/** For the records that only a machine's proxy reads. */
export function proxyFollowers(): Audience {
  return { topics: [PROXY_TOPIC] };
}
