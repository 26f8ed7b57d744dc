import type { Client } from "@flotilla/client";
import { ifAbsent } from "@flotilla/deploy/internal/light";
import { allSettled } from "../all-settled.js";
import type { MovedProject } from "../journal/records.js";

type Projects = readonly Pick<MovedProject, "identities">[];

/** Gives the projects' containers the names and addresses that they had in Docker. */
export function keepIdentities(api: Client, projects: Projects): Promise<void> {
  const entries = projects.flatMap(({ identities = {} }) => Object.entries(identities));
  return allSettled(entries, ([unit, identity]) => api.keepIdentity(unit, identity));
}

/** Undoes {@link keepIdentities}. */
export function forgetIdentities(api: Client, projects: Projects): Promise<void> {
  const units = projects.flatMap(({ identities = {} }) => Object.keys(identities));
  return allSettled(units, (unit) => api.forgetIdentity(unit).catch(ifAbsent));
}
