/** A project is either a folder's or a Compose file's. If it had both, each would remove the other's units. */
import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import type { UnattendedUp } from "../plan/request.js";
import type { ReadRequest } from "../plan/submitted.js";
import type { Parts } from "./parts.js";

type Files = Pick<UnattendedUp, "services">;

/** Tells whether a request deploys the units of a folder. */
export function isOfFolder({ services: [first] }: Files): boolean {
  return first !== undefined && factsOf(first.definition).folder !== undefined;
}

/**
 * Throws NodeError if the project is of another kind. A Compose file may take the name of a destroyed folder,
 * and a folder that of a project which has never been deployed.
 */
export function refuseOtherKind(
  project: string,
  request: Files,
  parts: Pick<Parts, "ownership" | "reader" | "view" | "models">,
): void {
  const { ownership, reader } = parts;
  if (request.services.length === 0) return;
  const refusal = (other: string, hint: string): NodeError =>
    new NodeError("project-conflict", `cannot deploy ${project}: ${other} has that name`, { hint });

  if (isOfFolder(request)) {
    const isTaken = !ownership.takesFolder(project) && !isUnused(project, parts);
    if (isTaken) throw refusal("a Compose project", "rename the directory");
  } else if (reader.units(project).some(({ folder }) => folder !== undefined)) {
    throw refusal("a folder of units", "choose another project name with -p");
  }
}

/** Tells whether a project has only a record, as for its grants or its credential. */
function isUnused(
  project: string,
  { ownership, view, models }: Pick<Parts, "ownership" | "view" | "models">,
): boolean {
  const { revision, copy } = ownership.project(project) ?? {};
  if (revision !== undefined || copy !== undefined) return false;
  return view.units
    .entries()
    .every(([name, { value }]) => models.get(name, value).compose?.project !== project);
}

/** Throws NodeError if a command that may be meant for a Compose project would stop or remove a folder's units. */
export function refuseComposeCommand(
  project: string,
  request: ReadRequest,
  { reader }: Pick<Parts, "reader">,
): void {
  const hasComposeFile = "scope" in request && request.scope?.active !== undefined;
  const isRefused = request.action === "down" ? !request.folder : hasComposeFile;
  if (!isRefused || !reader.units(project).some(({ folder }) => folder !== undefined)) return;
  throw new NodeError(
    "project-conflict",
    `${project} is a folder of units, not a Compose project`,
    {
      hint: `name another project with -p; to stop or remove the folder, give its path to flotilla stop or destroy`,
    },
  );
}

/** Gives a project the kind of a request that has passed {@link refuseOtherKind}. */
export async function recordKind(
  project: string,
  request: Files,
  { ownership, writer }: Pick<Parts, "ownership" | "writer">,
): Promise<void> {
  const known = ownership.project(project);
  if (known === undefined || request.services.length === 0) return;
  const isFolder = isOfFolder(request);
  if (isFolder === (known.isFolder ?? false)) return;
  await writer.update(project, ({ isFolder: _isFolder, ...record }) => ({
    record: { ...record, ...(isFolder && { isFolder }) },
  }));
}
