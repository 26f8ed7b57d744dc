import { NETWORK_RECORD_SUFFIX } from "@flotilla/client/internal/docker";
import type { FollowerRules } from "../../api/feed/feed-records.js";
import type { Audience } from "../../state/kinds/kind.js";
import { mayHaveContainers } from "../../state/units/unit-models.js";
import { ALL_MACHINES, EVERYONE, observerTopics } from "../../state/view/topics.js";
import { mayMountSocket } from "./access/mount.js";

const ALL_CONTAINERS = "containers";

/** A worker follows these only while its Docker socket is in use. */
export const CONTAINER_TOPICS: readonly string[] = [ALL_CONTAINERS, ALL_MACHINES];

const FOLLOWED: Audience = { topics: [ALL_CONTAINERS] };

/** Adds the records that describe containers to one topic. Every machine knows the socket's users. */
export const DOCKER_API_FOLLOWERS: FollowerRules = {
  unit({ name, value: { content } }) {
    if (!mayHaveContainers(content)) return { topics: [] };
    const topics = mayMountSocket(content) ? [EVERYONE] : [];
    return { topics, links: [[ALL_CONTAINERS, observerTopics(name)]] };
  },
  config: ({ name }) => (name.endsWith(NETWORK_RECORD_SUFFIX) ? FOLLOWED : { topics: [] }),
  declaration: () => FOLLOWED,
  owner: () => FOLLOWED,
  project: () => FOLLOWED,
  volumeCopy: () => FOLLOWED,
};
