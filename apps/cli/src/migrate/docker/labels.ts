import type { DockerContainer } from "./types.js";

/** Returns the label `com.docker.compose.KEY` of a container. */
export function composeLabel(container: DockerContainer, key: string): string | undefined {
  return container.Config.Labels?.[`com.docker.compose.${key}`];
}

/** Returns a container's name, as `docker ps` prints it. */
export function nameOf(container: DockerContainer): string {
  return container.Name.replace(/^\//, "");
}

/** Returns the project that has created a container. One of `docker run` may have that label from its image. */
export function projectOf(container: DockerContainer): string | undefined {
  const isOfCompose = composeLabel(container, "oneoff") !== undefined;
  return isOfCompose ? composeLabel(container, "project") : undefined;
}
