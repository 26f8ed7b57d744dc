import type { MountTerms } from "../mounts/wording.js";

/** The words with which messages about mounts refer to a Compose project. */
export const COMPOSE_TERMS: MountTerms = {
  settingsKey: "x-flotilla.binds",
  setting: (path, treatment) => `x-flotilla.binds: { ${path}: ${treatment} }`,
  deploy: "up",
  directory: "the project directory",
};
