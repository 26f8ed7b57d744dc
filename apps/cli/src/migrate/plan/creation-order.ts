import type { Project } from "@flotilla/compose";
import type { MovedProject } from "../journal/records.js";

/** The names of the networks that a project creates, and of those that it only joins. */
export type NetworkRoles = Pick<MovedProject, "definedNetworks" | "externalNetworks">;

export function networkRolesOf(project: Project): NetworkRoles {
  const networks = Object.values(project.networks);
  return {
    definedNetworks: networks.filter(({ external }) => !external).map(({ name }) => name),
    externalNetworks: networks.filter(({ external }) => external).map(({ name }) => name),
  };
}

/** Splits projects into two rounds, because one that joins a network takes its settings from the owner. */
export function creationRounds<P extends NetworkRoles>(projects: readonly P[]): P[][] {
  const joins = (project: P, owner: P): boolean =>
    project.externalNetworks.some((name) => owner.definedNetworks.includes(name));
  const isOwner = (owner: P): boolean => projects.some((project) => joins(project, owner));
  const joining = projects.filter((project) => projects.some((owner) => joins(project, owner)));
  return [projects.filter((project) => isOwner(project) || !joining.includes(project)), joining];
}
