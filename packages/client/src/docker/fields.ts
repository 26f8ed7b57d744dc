/** An object of Docker's API. Each field is true: one that Flotilla does not know is absent. */
export type DockerFields = Readonly<Record<string, unknown>>;

/** Go's zero time, which stands for an event that has not happened. */
export const NEVER = "0001-01-01T00:00:00Z";

/** Returns fields that all have one value. Their names are separated by white space. */
export function each(value: unknown, names: string): DockerFields {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, value]));
}

/** Returns a field with a time in milliseconds since the epoch, or no field if that is unknown. */
export function timeField(name: string, ms: number | undefined): DockerFields {
  return ms === undefined ? {} : { [name]: new Date(ms).toISOString() };
}

/** Returns the labels that Docker Compose gives to a project's network or volume. */
export function resourceLabels(
  kind: "network" | "volume",
  name: string,
  project: string | undefined,
): Record<string, string> {
  if (project === undefined) return {};
  const key = name.startsWith(`${project}_`) ? name.slice(project.length + 1) : name;
  return { [`com.docker.compose.${kind}`]: key, "com.docker.compose.project": project };
}

/** Go sends a list that was never set as null. */
export function orNull<T>(list: readonly T[] = []): readonly T[] | null {
  return list.length > 0 ? list : null;
}
