import * as v from "valibot";
import { type Audience, type FollowedRecord, fields } from "../../state/kinds/kind.js";
import type { Records } from "../../state/records.js";
import { ALL_MACHINES, machineTopic, peerFollowers } from "../../state/view/topics.js";
import { homeTopic } from "../volumes/index.js";

/** The group of this feature's snapshots in the pool. */
export const SNAPSHOT_GROUP = "standby";

/** Times are milliseconds since the epoch, on the primary's clock. */
const progress = fields({
  /** The report counts only while the volume's record has this epoch and copy. */
  epoch: v.number(),
  copy: v.string(),
  /** The helper kills the volume's units by this time, unless a later report extends it. */
  writesUntil: v.number(),
  /** The newest snapshot that another machine has received and synced. Only this one is promoted. */
  shipped: v.exactOptional(fields({ machine: v.string(), snapshot: v.string(), at: v.number() })),
  /** The move that the counters and `released` belong to. */
  move: v.exactOptional(v.string()),
  /** Transfers that have succeeded during the move. */
  rounds: v.exactOptional(v.number()),
  /** Consecutive transfers that have failed, and the last cause. */
  failures: v.exactOptional(v.number()),
  error: v.exactOptional(v.string()),
  /** The units have stopped for the move. If the move is planned, `shipped` has all their writes. */
  released: v.exactOptional(v.boolean()),
});

const standbyReport = fields({
  at: v.number(),
  /** The machine's helper is from an earlier release, and ignores `writesUntil`. */
  unfenced: v.exactOptional(v.boolean()),
  volumes: v.array(fields({ name: v.string(), progress })),
});

function reportFollowers({
  name,
  value,
}: FollowedRecord<v.InferOutput<typeof standbyReport>>): Audience {
  const homes = value.volumes.map((volume) => homeTopic(volume.name));
  return { topics: [machineTopic(name), ALL_MACHINES, ...homes] };
}

/** Record kinds for standby volumes. The volume's own record names its epoch and its standby. */
export const STANDBY_KINDS = {
  /** By machine: the standby volumes whose primary it is. It outlives the machine's leases. */
  standbyReport: {
    folder: "standby-reports",
    schema: standbyReport,
    writer: "machine",
    followers: reportFollowers,
  },
  /** By `running/MACHINE` and `handover/MACHINE`. While one exists, no volume is taken from the machine. */
  volumeLease: {
    folder: "volume-leases",
    schema: fields({}),
    writer: "machine",
    followers: peerFollowers,
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof STANDBY_KINDS> {}
}

/** A primary's report about one volume. */
export type Progress = Records["standbyReport"]["volumes"][number]["progress"];

/** Returns the names of the records that a machine's volume lease may have. */
export function leaseNames(machine: string): [running: string, handover: string] {
  return [`running/${machine}`, `handover/${machine}`];
}
