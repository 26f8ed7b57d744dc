import { COMPOSE_TERMS, type MountTerms } from "@flotilla/compose/internal";
import { shellWord } from "@flotilla/internal";
import type { DataUser } from "./groups.js";

/** The words with which messages about local paths refer to one kind of application. */
export interface PathTerms extends MountTerms {
  /** The noun for an application. */
  readonly kind: string;
  /** The files that define it. */
  readonly files: string;
  /** Returns the command that removes its containers. With a name, that must work from any directory. */
  readonly down: (application?: string) => string;
  /** Returns the command that stops a service. */
  readonly stop: (service: DataUser) => string;
  /** The command that copies files into and out of a container, if there is one. */
  readonly copy?: string;
  /** Returns the command that copies a local file, which is quoted already, into a service's container. */
  readonly copyIn: (service: string, file: string, target: string) => string;
  /** Returns the command for the other direction, if there is one. */
  readonly copyOut?: (service: string, target: string, file: string) => string;
}

/** Returns the words that follow the first of several files. */
export function andMore(files: readonly string[]): string {
  return files.length > 1 ? ` and ${files.length - 1} more` : "";
}

/** The terms of a Compose project. */
export const PROJECT_TERMS: PathTerms = {
  ...COMPOSE_TERMS,
  kind: "project",
  files: "the Compose file",
  down: (project) => (project ? `flotilla compose -p ${project} down` : "flotilla compose down"),
  stop: ({ service }) => `flotilla compose stop ${service}`,
  copy: "compose cp",
  copyIn: (service, file, target) =>
    `flotilla compose cp ${file} ${shellWord(`${service}:${target}`)}`,
  copyOut: (service, target, file) =>
    `flotilla compose cp ${shellWord(`${service}:${target}`)} ${file}`,
};
