import type { FollowerRules } from "../../api/feed/feed-records.js";
import type { Audience, FollowedRecord, Link } from "../../state/kinds/kind.js";
import { volumesOf } from "../../state/placement/ties.js";
import {
  EVERYONE,
  hostTopic,
  machineTopic,
  peerLinks,
  peerTopic,
} from "../../state/view/topics.js";

/** The files of the units that mount a named volume. */
const volumeTopic = (name: string): string => `volume:${name}`;
/** The machines that have or receive a volume, and their reports on it. */
export const homeTopic = (name: string): string => `home:${name}`;
/** The files of all units with named volumes. Standby volumes are grouped through any of them. */
const ALL_VOLUMES = "volumes";

/** A volume's policy and its group come from all units that name it, including stopped ones. */
export const VOLUME_FOLLOWERS: FollowerRules = {
  unit({ name, value, models }) {
    const model = /Volume|Mount/.test(value.content) ? models.get(name, value).model : undefined;
    if (model === undefined) return { topics: [] };
    const policies = (model.flotilla.volumePolicies ?? []).map(({ volume }) => volume);
    const topics = [...volumesOf(model), ...policies].map(volumeTopic);
    if (topics.length === 0) return { topics };
    return { topics: [...topics, ALL_VOLUMES], links: [[hostTopic(name), topics]] };
  },
};

/** Any machine may have an old copy or snapshots of a volume, so all follow its record. */
export function volumeFollowers({
  name,
  value: { machine, standby },
}: FollowedRecord<{
  readonly machine: string;
  readonly standby?: { readonly machine?: string };
}>): Audience {
  const to = [standby === undefined ? volumeTopic(name) : ALL_VOLUMES, homeTopic(name)];
  const machines = [machine, standby?.machine ?? []].flat();
  const links = machines.map((id): Link => [machineTopic(id), to]);
  return { topics: [EVERYONE], links: [...links, [homeTopic(name), machines.map(peerTopic)]] };
}

/** An anonymous volume concerns only its machine. */
export function copyFollowers({
  name,
  value,
}: FollowedRecord<{ readonly unit?: string }>): Audience {
  return { topics: [value.unit === undefined ? EVERYONE : machineTopic(name.split("/").at(-1)!)] };
}

/** The target of a move needs the policies of the volumes that it receives. */
export function moveFollowers({
  value,
}: FollowedRecord<{
  readonly to: string;
  readonly volumes: readonly { readonly name: string }[];
}>): Audience {
  const homes = value.volumes.map(({ name }) => homeTopic(name));
  const received: Link = [machineTopic(value.to), [ALL_VOLUMES, ...homes]];
  return { topics: [EVERYONE], links: [received, ...peerLinks(homes, [value.to])] };
}
