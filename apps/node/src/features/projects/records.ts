import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";
import { DeclarationSchema } from "./declaration/records.js";
import { VerdictsSchema } from "./verdicts/records.js";

const names = v.array(v.string());

const copy = fields({
  from: v.string(),
  /** The project that the data first came from, if `from` is a copy too. */
  origin: v.exactOptional(v.string()),
  checkpointOf: v.exactOptional(v.number()),
  /** `filling` lacks its data. `removing` follows `down -v`, and `removed` has nothing left. */
  state: v.picklist(["filling", "ready", "removing", "removed"]),
  allowEgress: v.boolean(),
  /** Its host names, by the one in the Compose file. */
  hosts: v.record(v.string(), v.string()),
  /** The source's host names, and its ports as `FIRST-LAST/PROTOCOL`. */
  withheld: fields({ hosts: names, ports: names }),
  expiresAt: v.exactOptional(v.number()),
});

/** The settings of a project that is a copy of another. */
export type CopyRecord = v.InferOutput<typeof copy>;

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
    /** The projects whose data it may copy. */
    copies: v.exactOptional(names),
    /** The projects whose images it may deploy. */
    imagesFrom: v.exactOptional(names),
  }),
  /** The identity of each granted resource that has existed, by `KIND/NAME`. See grant-identity.ts. */
  granted: v.exactOptional(v.record(v.string(), v.string())),
  /** Thousandths of a CPU, and bytes. */
  limits: fields({ cpu: v.exactOptional(v.number()), memory: v.exactOptional(v.number()) }),
  /** The external resources and revoked host names, as `KIND/NAME`. They are not adopted. */
  external: v.exactOptional(names),
  /** By volume: the subpaths that a limited caller may write to if it is linked. See confinement/linked-paths.ts. */
  writablePaths: v.exactOptional(v.record(v.string(), names)),
  copy: v.exactOptional(copy),
  /** It was created for the folder of its name. No other project gets that folder's units or volumes. */
  isFolder: v.exactOptional(v.boolean()),
  /** The number of the newest revision. */
  revision: v.exactOptional(v.number()),
});

const owner = fields({
  project: v.string(),
  /** When the name was claimed, unless the resource was adopted. Older logs are not the owner's. */
  since: v.exactOptional(v.number()),
});

/** Record kinds for projects. Revisions are under the private prefix. */
export const PROJECT_KINDS = {
  /** By name. */
  project: { folder: "projects", schema: project, writer: "manager", followers: "managers" },
  /** By project. */
  declaration: {
    folder: "declarations",
    schema: DeclarationSchema,
    writer: "manager",
    followers: "managers",
    forExposed: (): undefined => undefined,
  },
  /** By project. */
  verdicts: {
    folder: "verdicts",
    schema: VerdictsSchema,
    writer: "manager",
    followers: "managers",
  },
  /** By `KIND/NAME`. */
  owner: { folder: "owners", schema: owner, writer: "manager", followers: "managers" },
} as const;

/** A project's grants, limits and newest revision number. */
export type ProjectRecord = v.InferOutput<typeof project>;

/** Tells whether a name is valid for a project, by the rule of Compose. */
export function isProjectName(name: string): boolean {
  return /^[a-z0-9][a-z0-9_-]{0,127}$/.test(name);
}

/** Returns the record of a project without grants or limits. */
export function newProject(now: number): ProjectRecord {
  const shared = { volumes: [], secrets: [], configs: [], networks: [], images: [] };
  return { createdAt: now, grants: { hosts: [], ports: [], ...shared }, limits: {} };
}

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof PROJECT_KINDS> {}
}
