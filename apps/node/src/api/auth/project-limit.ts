import type { Role } from "@flotilla/client";
import * as v from "valibot";
import { NodeError } from "../../errors.js";

/** The `project` field of a request for a token or certificate. The project need not exist yet. */
export const ProjectSchema: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(
    /^[a-z0-9][a-z0-9_-]{0,62}$/,
    'must be at most 63 lowercase letters, digits, "-" and "_", and start with a letter or a digit',
  ),
  v.notValue("flotilla", "this name is reserved for the cluster's own units"),
);

/** Returns the fields that limit a new credential. Throws `bad-request` for a limited admin. */
export function projectLimit(role: Role, project: string | undefined): { project?: string } {
  if (project === undefined) return {};
  if (role !== "admin") return { project };
  throw new NodeError("bad-request", "the role admin cannot be limited to a project", {
    hint: "give --role deploy or --role read, or leave out --project",
  });
}
