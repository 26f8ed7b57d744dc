import type { FollowerRules } from "../../api/feed/feed-records.js";
import type { Audience, Link } from "../../state/kinds/kind.js";
import { observerTopics, unitTopic, withTemplate } from "../../state/view/topics.js";

/** A machine that can run Caddy follows this topic: routes, backends, certificates and addresses. */
export const PROXY_TOPIC = "ingress";

/** The addresses of a unit or template, for proxies that use it as an authentication service. */
const addressTopic = (unit: string): string => `ingress-auth:${unit}`;

/** Routes come from the units with `Ingress=`. A container in a pod has its pod's address. */
export const INGRESS_FOLLOWERS: FollowerRules = {
  unit({ name, value, models }) {
    const model = /Ingress|Pod=/.test(value.content) ? models.get(name, value).model : undefined;
    if (model === undefined || model.name.isTemplate) {
      // A template's routes outlive its instances, and those of an invalid file are closed.
      const links: Link[] = [[PROXY_TOPIC, [unitTopic(name)]]];
      return { topics: [], ...(value.content.includes("Ingress") && { links }) };
    }
    const units = [name, model.container?.pod?.unit ?? []].flat().flatMap(observerTopics);
    const links = withTemplate(name).map((one): Link => [addressTopic(one), units]);
    const rules = model.flotilla.ingress;
    if (rules === undefined) return { topics: [], links };
    const services = rules.flatMap(({ forwardAuth }) => forwardAuth?.unit ?? []);
    const asked = services.flatMap((unit) => [...observerTopics(unit), addressTopic(unit)]);
    return { topics: [], links: [...links, [PROXY_TOPIC, [...units, ...asked]]] };
  },
  attachment: ({ name }) => ({ topics: withTemplate(name.split("/")[0]!).map(addressTopic) }),
};

/** For the records that only a machine's proxy reads. */
export function proxyFollowers(): Audience {
  return { topics: [PROXY_TOPIC] };
}
