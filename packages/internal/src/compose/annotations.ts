// Writes and imports the facts that a unit file stores in its description or in a comment. The released
// CLIs and daemons look for them there. All other code gets them as fields of `ParsedUnit` or `UnitInfo`.

/** The command that has created a one-off container. The client's API has this type as `OneOff`. */
export type OneOffOrigin = (
  | { readonly command: "run" }
  | { readonly command: "compose"; readonly project: string; readonly service: string }
  | { readonly command: "docker"; readonly name: string; readonly isTemporary: boolean }
) & { readonly hasCopies?: boolean };

const NAMED_SERVICE = /^(Compose service .*), named (\S+)$/;
const PLAIN_RUN = "flotilla run";
const TEMPORARY = ", removed when it stops";
const DOCKER_RUN = new RegExp(`^Docker container (\\S+?)(${TEMPORARY})?$`);
const COMPOSE_RUN = /^One-off of Compose service (\S+) of project (\S+)$/;
const HAS_COPIES = "# It writes to copies of local paths";
const RECREATE_MARK = /^# Recreated ([\w-]+)\n/;

/** Returns the value of a service's Description=. */
export function describeService(project: string, service: string, containerName?: string): string {
  return withContainerName(`Compose service ${service} of project ${project}`, containerName);
}

/** Adds a `container_name` to a service's description. */
export function withContainerName(description: string, containerName?: string): string {
  return containerName ? `${description}, named ${containerName}` : description;
}

/** Returns the `container_name` in a service's description. */
export function importContainerName(description: string): string | undefined {
  return NAMED_SERVICE.exec(description)?.[2];
}

/** Removes the `container_name` from a service's description. */
export function withoutContainerName(description: string): string {
  return description.replace(NAMED_SERVICE, "$1");
}

/** Returns the lines of the [Unit] section that stores a one-off's origin. */
export function originSection(origin: OneOffOrigin): string[] {
  const lines = ["[Unit]", `Description=${describeOneOff(origin)}`];
  if (origin.hasCopies) lines.push(HAS_COPIES);
  return lines;
}

function describeOneOff(origin: OneOffOrigin): string {
  switch (origin.command) {
    case "run":
      return PLAIN_RUN;
    case "compose":
      return `One-off of Compose service ${origin.service} of project ${origin.project}`;
    case "docker":
      return `Docker container ${origin.name}${origin.isTemporary ? TEMPORARY : ""}`;
  }
}

/** Returns a one-off's origin, or undefined for any other unit. Only `content` shows `hasCopies`. */
export function importOneOff(description: string, content = ""): OneOffOrigin | undefined {
  const origin = originIn(description);
  if (origin === undefined) return undefined;
  const hasCopies = content.split("\n").includes(HAS_COPIES);
  return hasCopies ? { ...origin, hasCopies } : origin;
}

function originIn(description: string): OneOffOrigin | undefined {
  if (description === PLAIN_RUN) return { command: "run" };

  const [, service, project] = COMPOSE_RUN.exec(description) ?? [];
  if (service && project) return { command: "compose", project, service };

  const [, name, temporary] = DOCKER_RUN.exec(description) ?? [];
  return name ? { command: "docker", name, isTemporary: temporary !== undefined } : undefined;
}

/** Adds a comment that gives a file a new hash, so that its container is recreated. */
export function withRecreateMark(content: string, id: string): string {
  return `# Recreated ${id}\n${content}`;
}

/** Returns the ID in the comment of {@link withRecreateMark}. */
export function recreateMarkOf(content: string): string | undefined {
  return RECREATE_MARK.exec(content)?.[1];
}

/** Removes the comment of {@link withRecreateMark}. */
export function withoutRecreateMark(content: string): string {
  return content.replace(RECREATE_MARK, "");
}
