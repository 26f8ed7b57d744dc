import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

/** Record kinds for the overrides that release 0.5.0 stored. See overrides.ts. */
export const LOCAL_PATH_KINDS = {
  /** By `PROJECT/MACHINE`: the project's directory there, and the paths that replace its uploads. */
  localPaths: {
    folder: "local-paths",
    schema: fields({
      composeFiles: v.array(v.string()),
      directory: v.string(),
      mounts: v.array(
        fields({
          service: v.string(),
          source: v.string(),
          target: v.string(),
          readOnly: v.boolean(),
          storedAs: v.string(),
        }),
      ),
    }),
    writer: "manager",
    followers: "machine",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof LOCAL_PATH_KINDS> {}
}
