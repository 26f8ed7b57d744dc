import * as v from "valibot";
import { fields } from "./kind.js";

/** Record kinds for containers that have come from another engine. */
export const IDENTITY_KINDS = {
  /**
   * By unit: the name and addresses by which others know its container. It is no part of the unit's file,
   * so it causes no replacement, and it outlasts the unit, so that `down` and `up` keep it.
   */
  keptIdentity: {
    folder: "kept-identities",
    schema: fields({
      name: v.exactOptional(v.string()),
      /** By network. */
      addresses: v.record(v.string(), v.pipe(v.string(), v.ipv4())),
    }),
    writer: "manager",
    followers: "all",
  },
} as const;
