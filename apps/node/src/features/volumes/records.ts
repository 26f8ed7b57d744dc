import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";
import { copyFollowers, moveFollowers, volumeFollowers } from "./followers.js";

/** Names and IDs become paths on a machine. */
const name = v.pipe(v.string(), v.regex(/^[A-Za-z0-9][\w.-]{0,127}$/));
const copyId = v.pipe(v.string(), v.regex(/^[0-9a-z]{16}$/));

/** The loss of a failover. Times are milliseconds since the epoch. */
const loss = {
  /** The writes after this time are lost. Absent if there were none. */
  snapshotAt: v.exactOptional(v.number()),
  /** The longest span that the lost writes can cover. */
  lossMs: v.number(),
  manual: v.boolean(),
};

const volume = fields({
  machine: v.string(),
  /** For messages while the machine is down. */
  machineName: v.string(),
  /** The copy that units use. The machine creates it, empty, if it has never had it. */
  id: copyId,
  /** The copy that first had this data, if the volume has moved since. */
  origin: v.exactOptional(copyId),
  /** Raised whenever another copy takes effect, and when the volume gets a standby. */
  epoch: v.exactOptional(v.number()),
  /** The last epoch that began with other data. A standby keeps its last snapshot of an earlier one. */
  replacedIn: v.exactOptional(v.number()),
  /** Present if the volume has a standby. `machine` receives its snapshots. */
  standby: v.exactOptional(fields({ machine: v.exactOptional(v.string()), maxLossMs: v.number() })),
  /** The copy was made from a standby snapshot, which its former machine has too. */
  base: v.exactOptional(fields({ copy: copyId, machine: v.string(), snapshot: copyId })),
  /** Newest first. */
  failovers: v.exactOptional(
    v.array(fields({ at: v.number(), from: v.string(), to: v.string(), ...loss })),
  ),
});

const volumeCopy = fields({
  /** The owner of an anonymous volume, and the path in its container. */
  unit: v.exactOptional(v.string()),
  destination: v.exactOptional(v.string()),
  /** The copy is a link to this path of the machine. Discarding it deletes only the link. */
  path: v.exactOptional(v.string()),
  /** The copy is a btrfs subvolume, and so can have snapshots. */
  snapshots: v.exactOptional(v.boolean()),
  /** An anonymous volume had no files a few seconds ago. */
  empty: v.exactOptional(v.boolean()),
  /** The standby snapshot that the copy was made from. */
  base: v.exactOptional(copyId),
  /** A move has copied all but the last changes, for the new copy with this ID. */
  precopied: v.exactOptional(copyId),
  /** When another copy took its place, in milliseconds since the epoch. Those of one move share it. */
  replacedAt: v.exactOptional(v.number()),
  /** When Docker took over the data, in milliseconds since the epoch. The copy lacks all writes since. */
  outdatedAt: v.exactOptional(v.number()),
  /** The reason why a move could not make this copy. It has no data. */
  error: v.exactOptional(v.string()),
  /** The machine is to delete the copy, and then this record. Nothing else deletes data. */
  discard: v.exactOptional(v.boolean()),
});

const volumeMove = fields({
  to: v.string(),
  /** Stopped until the move is over, like all units that name one of the volumes. */
  units: v.array(v.string()),
  volumes: v.array(
    fields({
      name,
      /** The copy on the target machine that takes over. */
      id: copyId,
      /** The copy that is discarded afterwards. */
      previous: v.exactOptional(fields({ machine: v.string(), id: copyId })),
      /** The target machine first has to fetch the previous copy. */
      fetch: v.boolean(),
      /** It makes the copy from a standby snapshot, and not from an archive. */
      snapshot: v.exactOptional(v.boolean()),
      /** It fetches most of the copy while the move is `warming`. */
      precopy: v.exactOptional(v.boolean()),
      /** The copy stays on its machine. It goes to a path of that, or from one to the daemon's directory. */
      relocation: v.exactOptional(
        fields({ destination: v.exactOptional(fields({ path: v.string(), isFile: v.boolean() })) }),
      ),
      /** Present for an anonymous volume. */
      owner: v.exactOptional(fields({ unit: v.string(), destination: v.string() })),
    }),
  ),
  /** The units still run, while the target receives snapshots or makes its first copies. */
  warming: v.exactOptional(v.boolean()),
  /** Only these workers stop so far. The other units keep serving until they have. */
  stopsFirst: v.exactOptional(v.array(v.string())),
  /** The target promotes this standby snapshot. The previous copies stay, as orphans. */
  failover: v.exactOptional(fields({ snapshot: copyId, ...loss })),
  /** The new copies are clones of this snapshot of a user's. */
  restores: v.exactOptional(v.string()),
  /** The move was abandoned, and has no effect any more. `at` is in milliseconds since the epoch. */
  failure: v.exactOptional(fields({ reason: v.string(), at: v.number() })),
});

const sticky = fields({
  machine: v.string(),
  machineName: v.string(),
  /** Differs if the machine was reinstalled under the same ID. */
  directoryId: v.exactOptional(v.string()),
  /** The unit has this home only because of its anonymous volumes or written uploads, and loses it with them. */
  anonymous: v.exactOptional(v.boolean()),
  /** With `anonymous`: it has only written uploads. This chooses the words of messages. */
  upload: v.exactOptional(v.boolean()),
  /** An anonymous volume was filled for the unit. It is tied until it has started, even with Sticky=no. */
  untilStart: v.exactOptional(v.boolean()),
});

/** Record kinds for data on machines. None has a lease, and destroying a unit removes none. */
export const VOLUME_KINDS = {
  /** By name. Anonymous volumes have none: each machine uses its newest copy. */
  volume: {
    folder: "volumes",
    schema: volume,
    writer: "manager",
    followers: volumeFollowers,
    replans: "tied",
  },
  /** By name: a volume that was created without a machine. Its `volume` record takes precedence. */
  volumeName: { folder: "volume-names", schema: fields({}), writer: "manager", followers: "all" },
  /** By `NAME@ID/MACHINE`. It is written once the directory is on the disk. */
  volumeCopy: {
    folder: "volume-copies",
    schema: volumeCopy,
    writer: "machine",
    followers: copyFollowers,
  },
  /** By a random ID. It is deleted in the transaction that completes the move. */
  volumeMove: {
    folder: "volume-moves",
    schema: volumeMove,
    writer: "manager",
    followers: moveFollowers,
    replans: "tied",
  },
  /** By machine: the volumes that have users' snapshots on it. Only the machine knows the snapshots. */
  volumeSnapshots: {
    folder: "volume-snapshots",
    schema: fields({ volumes: v.array(name) }),
    writer: "machine",
    followers: "machine",
  },
  /** By `DIRECTORY/MACHINE`: a container has written to this copy of an upload. See `written-uploads.ts`. */
  writtenUpload: {
    folder: "written-uploads",
    schema: fields({ unit: v.string() }),
    writer: "machine",
    followers: "machine",
  },
  /** By unit: its home. See `unit-homes.ts`. */
  sticky: {
    folder: "sticky",
    schema: sticky,
    writer: "manager",
    followers: "unit",
    replans: "unit",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof VOLUME_KINDS> {}
}
