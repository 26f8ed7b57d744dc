import type { DockerSocketSettings } from "@flotilla/client";
import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The name of the only `dockerSocket` record. */
export const SETTINGS_NAME = "cluster";

/** The values of the cluster's setting. */
export const USES = ["auto", "flotilla"] as const;

/** The record kinds of the cluster's setting and of grants. Docker's API itself stores nothing. */
export const DOCKER_API_KINDS = {
  dockerSocket: {
    folder: "docker-socket",
    schema: fields({ use: v.picklist(USES) }),
    writer: "manager",
    followers: "all",
  },
  /** By `PROJECT/SERVICE/RIGHT`. Each right has a record, so that concurrent changes cannot undo each other. */
  dockerGrant: {
    folder: "docker-grants",
    schema: fields({ project: v.string(), service: v.string() }),
    carried: "deletions",
    writer: "manager",
    followers: "all",
  },
} as const;

/** Returns the cluster's setting. */
export function settingOf({ records }: ClusterView): DockerSocketSettings["use"] {
  return records.dockerSocket.get(SETTINGS_NAME)?.value.use ?? "auto";
}

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof DOCKER_API_KINDS> {}
}
