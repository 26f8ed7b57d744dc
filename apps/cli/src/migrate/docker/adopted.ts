// A container of `docker run` moves as a project of its own, and the move sees it with Compose's labels.
import type { DockerContainer } from "./types.js";

const PREFIX = "com.docker.compose.";

/** Returns a container as the only one of a project, whose service has the same name. */
export function asMemberOf(project: string, container: DockerContainer): DockerContainer {
  // An image that Compose has built has some of these labels too.
  const own = Object.entries(container.Config.Labels ?? {}).filter(
    ([name]) => !name.startsWith(PREFIX),
  );
  const Labels = { ...Object.fromEntries(own), ...memberLabels(project) };
  return { ...container, Config: { ...container.Config, Labels } };
}

/** Tells whether the container of such a project has all of these labels, each as `NAME=VALUE`. */
export function matchesMember(project: string, labels: readonly string[]): boolean {
  const own = Object.entries(memberLabels(project)).map((label) => label.join("="));
  return labels.every((label) => own.includes(label));
}

function memberLabels(project: string): Record<string, string> {
  return {
    [`${PREFIX}project`]: project,
    [`${PREFIX}service`]: project,
    [`${PREFIX}oneoff`]: "False",
    [`${PREFIX}container-number`]: "1",
  };
}
