import type { UnitModel } from "@flotilla/units";
import { attachmentOf } from "@flotilla/units/internal";
import type { FollowerRules } from "../../api/feed/feed-records.js";
import type { Audience, FollowedRecord } from "../../state/kinds/kind.js";
import { mayHaveContainers } from "../../state/units/unit-models.js";
import {
  givenModels,
  hostTopic,
  machineTopic,
  peerLinks,
  statesTopic,
} from "../../state/view/topics.js";

/** The attachments and service addresses of a network. */
const networkTopic = (name: string): string => `network:${name}`;

/** A machine follows the networks of its units. */
export const NETWORK_FOLLOWERS: FollowerRules = {
  unit({ name, value, models }) {
    const model = mayHaveContainers(value.content) && models.get(name, value).model;
    return joining(name, model ? [model] : []);
  },
  rollout: (record) => joining(record.name, givenModels(record)),
  replacement: ({ value: { networks = [] } }) => ({
    topics: networks.map(({ name }) => networkTopic(name)),
  }),
};

function joining(unit: string, models: readonly UnitModel[]): Audience {
  const networks = models.flatMap((model) => attachmentOf(model)?.networks ?? []);
  const topics = networks.map(({ name }) => networkTopic(name));
  return { topics: [], links: topics.length === 0 ? [] : [[hostTopic(unit), topics]] };
}

/** A container keeps its networks until it has stopped. Ingress finds its address beside its state. */
export function attachmentFollowers({
  name,
  value,
}: FollowedRecord<{ readonly networks: readonly { readonly name: string }[] }>): Audience {
  const [unit = "", machine = ""] = name.split("/");
  const own = machineTopic(machine);
  const networks = value.networks.map((network) => networkTopic(network.name));
  const topics = [statesTopic(unit), ...networks];
  return { topics: [own, ...topics], links: [[own, networks], ...peerLinks(networks, [machine])] };
}

/** The key starts with `NETWORK/`. */
export function serviceAddressFollowers({ name }: FollowedRecord<unknown>): Audience {
  return { topics: [networkTopic(name.split("/")[0]!)] };
}
