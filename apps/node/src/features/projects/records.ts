import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

const names = v.array(v.string());

const project = fields({
  createdAt: v.number(),
  grants: fields({
    hosts: names,
    /** Such as `8080/tcp` or `9000-9099/udp`. */
    ports: names,
    volumes: names,
    secrets: names,
    configs: names,
    networks: names,
    images: names,
  }),
  /** Thousandths of a CPU, and bytes. */
  limits: fields({ cpu: v.exactOptional(v.number()), memory: v.exactOptional(v.number()) }),
  /** The resources that the Compose file declares as external, as `KIND/NAME`. */
  external: v.exactOptional(names),
  /** The number of the newest revision. */
  revision: v.exactOptional(v.number()),
  /** A deployment that was announced and has no revision yet. */
  deployment: v.exactOptional(fields({ author: v.string(), at: v.number() })),
});

const owner = fields({
  project: v.string(),
  /** When the name was claimed, unless the resource was adopted. Older logs are not the owner's. */
  since: v.exactOptional(v.number()),
});

/** Record kinds for projects. Revisions are under the private prefix. */
export const PROJECT_KINDS = {
  /** By name. */
  project: { folder: "projects", schema: project, writer: "manager" },
  /** By `KIND/NAME`. */
  owner: { folder: "owners", schema: owner, writer: "manager" },
} as const;

/** A project's grants, limits and newest revision number. */
export type ProjectRecord = v.InferOutput<typeof project>;

/** Returns the record of a project without grants or limits. */
export function newProject(now: number): ProjectRecord {
  const shared = { volumes: [], secrets: [], configs: [], networks: [], images: [] };
  return { createdAt: now, grants: { hosts: [], ports: [], ...shared }, limits: {} };
}

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof PROJECT_KINDS> {}
}
