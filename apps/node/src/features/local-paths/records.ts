import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

/** Record kinds for the local paths of projects. Earlier releases do not read them, and mount the uploads. */
export const LOCAL_PATH_KINDS = {
  /** By `PROJECT/MACHINE`: see `LocalPaths`. */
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
