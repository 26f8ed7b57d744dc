import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

const slotRelease = fields({
  /** It becomes part of a path on a machine. */
  id: v.pipe(v.string(), v.regex(/^([0-9a-f]{32}|installed)$/)),
  version: v.pipe(v.string(), v.regex(/^\d+\.\d+\.\d+([-+][\w.+-]+)?$/)),
  format: v.number(),
});

const policy = fields({
  channel: v.string(),
  selector: v.record(v.string(), v.string()),
  groupBy: v.exactOptional(v.string()),
  canaries: v.number(),
  concurrency: v.number(),
  windows: v.array(v.string()),
  rejoinMs: v.number(),
  healthyMs: v.number(),
  timeoutMs: v.number(),
});

const release = fields({
  id: slotRelease.entries.id,
  version: slotRelease.entries.version,
  /** The manifest's `format`. At this level, that name means the format of the record itself. */
  readsFormat: v.number(),
  architecture: v.string(),
  kind: v.string(),
  size: v.number(),
  key: v.string(),
  publishedAt: v.number(),
  /** The machine that received the file. */
  origin: v.string(),
});

const update = fields({
  version: v.string(),
  /** Present in a rollback: the release that each machine returns to. */
  restore: v.exactOptional(v.record(v.string(), slotRelease)),
  /** The last completed update of each channel and selector before this one, newest first. */
  earlier: v.exactOptional(
    v.array(
      fields({
        version: v.string(),
        channel: policy.entries.channel,
        selector: policy.entries.selector,
      }),
    ),
  ),
  allowDowngrade: v.boolean(),
  policy,
  phase: v.picklist(["running", "paused", "failed", "done"]),
  reason: v.string(),
  startedAt: v.number(),
  /** Machines that `resume --skip-failed` has left out. */
  skipped: v.array(v.string()),
  /** By machine. A turn without an outcome tells the machine to install `release`. */
  turns: v.record(
    v.string(),
    fields({
      at: v.number(),
      outcome: v.exactOptional(v.picklist(["done", "failed", "lost"])),
      release: slotRelease.entries.id,
      from: slotRelease,
    }),
  ),
});

const report = fields({
  kind: v.string(),
  architecture: v.string(),
  current: slotRelease,
  passive: v.exactOptional(slotRelease),
  /** The release before the latest switch. `lacks` has the capabilities that its successor added. */
  previous: v.exactOptional(
    fields({
      id: slotRelease.entries.id,
      capabilities: v.array(v.string()),
      lacks: v.exactOptional(v.array(v.string())),
    }),
  ),
  step: v.picklist(["idle", "downloading", "installing", "restarting", "verifying"]),
  /** The reason for each release that was rolled back here, by ID. */
  failed: v.record(v.string(), v.string()),
  /** The turn that began `at` failed before the switch. */
  error: v.exactOptional(fields({ at: v.number(), message: v.string() })),
  /** What the release on trial must achieve. The previous release writes it before the switch. */
  trial: v.exactOptional(
    fields({ units: v.array(v.string()), healthyMs: v.number(), limitMs: v.number() }),
  ),
});

const channel = fields({
  source: v.variant("type", [
    fields({ type: v.literal("oci"), reference: v.string() }),
    fields({ type: v.literal("omaha"), url: v.string(), appId: v.string() }),
  ]),
  intervalMs: v.number(),
  policy,
  /** The offer that was last published, and what became of it. */
  offer: v.exactOptional(
    fields({
      id: v.string(),
      version: v.string(),
      stage: v.picklist(["published", "started", "over"]),
    }),
  ),
  error: v.exactOptional(v.string()),
});

/** Record kinds for updates of Flotilla itself. None has a lease. */
export const UPDATE_KINDS = {
  /** By key ID. */
  updateKey: {
    folder: "update-keys",
    schema: fields({ pem: v.string() }),
    carried: "all",
    writer: "manager",
    followers: "all",
  },
  /** By release ID. */
  release: { folder: "releases", schema: release, writer: "manager", followers: "all" },
  /** One record, `latest`. */
  update: { folder: "updates", schema: update, writer: "manager", followers: "all" },
  /** By machine ID, for machines that have slots. */
  updateReport: {
    folder: "update-reports",
    schema: report,
    writer: "machine",
    followers: "machine",
  },
  /** By name, for channels that follow a server. */
  updateChannel: {
    folder: "update-channels",
    schema: channel,
    writer: "manager",
    followers: "all",
  },
  /** One record, `latest`. Without it, the format is 1. */
  storedFormat: {
    folder: "formats",
    schema: fields({ usable: v.number() }),
    writer: "manager",
    followers: "all",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof UPDATE_KINDS> {}
}
