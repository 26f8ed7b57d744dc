import type { FollowerRules } from "../../api/feed/feed-records.js";
import type { Link } from "../../state/kinds/kind.js";
import { isFromCompose } from "../../state/units/unit-models.js";
import { unitTopic } from "../../state/view/topics.js";
import { idOf } from "./layer-ids.js";
import { pinnedImages } from "./pins.js";
import { sourceLinks } from "./sources.js";

/** The unit files and rollouts that use an image. */
export const imageTopic = (digest: string): string => `image:${digest}`;

/** The Compose container that a writable layer belongs to. */
export const layerTopic = (id: string): string => `layer:${id}`;

/** A worker asks for these topics before it deletes an image or a layer, or copies an image. */
export const IMAGE_FOLLOWERS: FollowerRules = {
  derived: { kinds: ["imageCopy", "image", "machine", "override"], links: sourceLinks },
  unit: ({ name, value: { content } }) => ({
    topics: imageTopics(content),
    links: isFromCompose(content) ? [[layerTopic(idOf(name)), [unitTopic(name)]]] : [],
  }),
  rollout({ name, value: { contents, units } }) {
    const topics = Object.values(contents).flatMap(imageTopics);
    // A rollout uses its images only while one of these units exists.
    const to = [name, ...units].map(unitTopic);
    return { topics, links: topics.map((topic): Link => [topic, to]) };
  },
};

function imageTopics(content: string): string[] {
  return content.includes("image:") ? [...pinnedImages(content).values()].map(imageTopic) : [];
}
