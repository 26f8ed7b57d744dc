import * as v from "valibot";
import { ProviderError } from "../providers/provider-error.js";

/** Describes the servers of one pool. Resources are given by name or ID. */
export interface OpenStackSettings {
  readonly image: string;
  readonly flavor: string;
  /** Default: the project's only network. */
  readonly networks?: readonly string[] | undefined;
  /** Default: the group `default`. */
  readonly securityGroups?: readonly string[] | undefined;
  /** A key pair of the user that the credentials belong to. */
  readonly keyName?: string | undefined;
  readonly availabilityZone?: string | undefined;
  /** `true` attaches the user data as a config drive. */
  readonly configDrive?: "true" | "false" | undefined;
}

const NAME = "must be a name or ID of 1 to 255 characters";
const name = v.pipe(v.string(NAME), v.regex(/^(?!\.\.?$)\P{Cc}{1,255}$/u, NAME));
const names = v.optional(
  v.pipe(v.array(name, "must be a list"), v.maxLength(16, "must have at most 16 items")),
);
const SETTINGS = v.strictObject(
  {
    image: name,
    flavor: name,
    networks: names,
    securityGroups: names,
    keyName: v.optional(name),
    availabilityZone: v.optional(name),
    configDrive: v.optional(v.picklist(["true", "false"], "must be true or false")),
  },
  ({ expected }) => (expected === "never" ? "is unknown" : "is required"),
);

/** Checks settings that come from a record or a request. Throws `invalid`. */
export function parseSettings(settings: unknown): OpenStackSettings {
  const result = v.safeParse(SETTINGS, Object(settings));
  if (result.success) return result.output;
  const [issue] = result.issues;
  const key = JSON.stringify(v.getDotPath(issue));
  throw new ProviderError("invalid", `the OpenStack setting ${key} ${issue.message}`);
}
