import { isConfinedDefinition } from "../../../state/units/definitions.js";
import { mayBeInRegistry } from "../../images/index.js";
import { isOfFolder, type Member } from "./members.js";

/** The services of a project that have the same image name. A project has one digest for each name. */
export interface TagUsers {
  /** Canonical. */
  readonly reference: string;
  readonly all: readonly Member[];
  /** Those that an update changes. */
  readonly running: readonly Member[];
}

/** The reason why an update does not apply to an image. */
export interface Exclusion {
  readonly reason: string;
  readonly hint: string;
}

const DEPLOY_FOLDER = "run flotilla deploy --checkpoint on the folder";

/** Returns the exclusion of an image that comes from no registry. */
export function builtExclusion(users: readonly Member[]): Exclusion {
  const hint = users.some(isOfFolder)
    ? `build or load it again, and ${DEPLOY_FOLDER}`
    : "run flotilla compose up --build in the project's directory";
  return { reason: "the image was built or loaded here", hint };
}

/** Groups services by their image name. */
export function tagUsersOf(members: readonly Member[]): TagUsers[] {
  const references = new Set(members.flatMap(({ reference }) => reference ?? []));
  return [...references].map((reference) => {
    const all = members.filter((member) => member.reference === reference);
    return { reference, all, running: all.filter(({ isStopped }) => !isStopped) };
  });
}

/** Returns why no update applies to an image, if its name or its services' state shows that. */
export function exclusionOf(
  project: string,
  { reference, all, running }: TagUsers,
): Exclusion | undefined {
  if (reference.includes("@")) {
    return {
      reason: "the image is named by its digest",
      hint: all.some(isOfFolder)
        ? `change it in the unit's file, and ${DEPLOY_FOLDER}`
        : "change it in the Compose file, and run flotilla compose up --checkpoint in the project's directory",
    };
  }
  if (!mayBeInRegistry(reference)) return builtExclusion(all);
  if (running.length > 0) return undefined;

  const names = all.map(({ service }) => service).join(" ");
  return {
    reason: "it is not running",
    hint: `flotilla compose -p ${project} start ${names} starts it with its present image`,
  };
}

/** Returns the hint for stopped services that an update has left behind. `start` would run their old image. */
export function catchUpHint(project: string, members: readonly Member[]): string {
  if (members.some(isOfFolder)) return `to give it the new image, ${DEPLOY_FOLDER}`;
  const services = members.map(({ service }) => service);
  const command = `flotilla compose -p ${project} up --checkpoint ${services.join(" ")}`;
  return `to start it with the new image, run ${command} in the project's directory`;
}

/**
 * Returns the caller that may ask the registry for an image. If a limited caller has deployed it, even
 * an admin has only the project's access. That caller could otherwise get a private image by naming it.
 */
export function registryCaller<Caller extends { readonly project?: string | undefined }>(
  project: string,
  { all }: TagUsers,
  caller: Caller,
): Caller {
  return all.some(({ group }) => isConfinedDefinition(group.definition))
    ? { ...caller, project }
    : caller;
}
