import type { Client } from "@flotilla/client";
import { ifAbsent } from "@flotilla/deploy/internal/light";

/** Returns a function that gives the project of a network or a volume. */
export async function readOwners(
  api: Client,
  kind: "network" | "volume",
): Promise<(name: string) => string | undefined> {
  const listed = await api.projects.list();
  const projects = await Promise.all(
    listed.map(({ name }) => api.projects.get(name).catch(ifAbsent)),
  );
  return (name) => projects.find((project) => project?.owns[kind]?.includes(name))?.name;
}
