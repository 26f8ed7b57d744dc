import * as v from "valibot";
import { fields } from "./kind.js";

/** The name of the only `dataVersion` record. */
export const CURRENT_DATA = "current";

const schema = fields({
  /** The number of the last migration that has completed. */
  version: v.number(),
  /** The stored format that a release must read to use the data. */
  needsFormat: v.number(),
  /** Records have been changed, and migrations remain. */
  isUnfinished: v.exactOptional(v.boolean()),
});

/** The record kind for the version of the stored data. */
export const DATA_VERSION_KINDS = {
  /** Without the record, the version is 0. Every release must read it, so it never gets a `format`. */
  dataVersion: { folder: "data-versions", schema, writer: "manager", followers: "all" },
} as const;
