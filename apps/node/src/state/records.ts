import * as v from "valibot";

const DesiredSchema = v.picklist(["inactive", "loaded", "launched"]);
export type Desired = v.InferOutput<typeof DesiredSchema>;

const AvailabilitySchema = v.picklist(["active", "cordoned", "draining"]);
export type Availability = v.InferOutput<typeof AvailabilitySchema>;

const schemas = {
  unit: v.object({ content: v.string(), hash: v.string() }),
  desired: v.object({
    state: DesiredSchema,
    /** Another one each time that the unit is to be launched: see `launchOf`. */
    run: v.exactOptional(v.string()),
  }),
  schedule: v.object({ machine: v.string(), reason: v.string() }),
  machine: v.object({
    id: v.string(),
    name: v.string(),
    ip: v.string(),
    metadata: v.record(v.string(), v.string()),
    api: v.string(),
    version: v.string(),
    /** Made with the data directory: tells a restarted machine from a second one of the same ID. */
    directoryId: v.string(),
    /** Made with each process: tells two that run at once on copies of one directory. */
    bootId: v.string(),
    schedulable: v.boolean(),
    /** Set for it, not by it: see {@link OverrideRecord}. */
    availability: v.exactOptional(AvailabilitySchema),
    atOnce: v.exactOptional(v.number()),
    /** What units may ask for together: thousandths of a CPU, bytes, tasks. */
    capacity: v.exactOptional(
      v.object({
        cpu: v.exactOptional(v.number()),
        memory: v.exactOptional(v.number()),
        tasks: v.exactOptional(v.number()),
      }),
    ),
  }),
  override: v.object({
    /** Counts before the machine's own; "" takes a key away. It stays when the machine goes. */
    metadata: v.record(v.string(), v.string()),
    /** `active` by default. */
    availability: v.exactOptional(AvailabilitySchema),
    /** While it is drained: how many units may be on their way. */
    atOnce: v.exactOptional(v.number()),
  }),
  rollout: v.object({
    /** SHA-1 of the unit file that all units are to have. */
    hash: v.string(),
    /** In the order in which they get it. */
    units: v.array(v.string()),
    /** The hash that each unit, and their template, had before. */
    before: v.record(v.string(), v.string()),
    /** Unit files by hash. */
    contents: v.record(v.string(), v.string()),
    strategy: v.object({
      atOnce: v.number(),
      healthyMs: v.number(),
      deadlineMs: v.number(),
      canaries: v.number(),
      revert: v.boolean(),
    }),
    /** Of a global unit, which gets its file machine by machine: see `fileOn`. */
    given: v.exactOptional(
      v.object({
        /** The revision of the unit's own record that these stand in for. */
        over: v.number(),
        /** Hashes by machine. */
        files: v.record(v.string(), v.string()),
      }),
    ),
    phase: v.picklist(["running", "paused", "done", "failed", "reverting", "reverted"]),
    reason: v.string(),
  }),
  finished: v.object({
    launch: v.string(),
    machine: v.string(),
    /** Milliseconds since the epoch, by that machine's clock. */
    at: v.number(),
  }),
  failure: v.object({
    launch: v.string(),
    /** How often in a row a machine has given it up. */
    count: v.number(),
    /** Milliseconds since the epoch, by the clock of the engine that led. */
    at: v.number(),
    /** The machine where it has failed and still is, until it is time to try again. */
    waitsOn: v.exactOptional(v.string()),
    /** Machines where it is not tried for now. */
    on: v.array(v.string()),
  }),
  timer: v.object({
    launch: v.string(),
    /** Milliseconds since the epoch, by the clock of the engine that led. */
    activatedAt: v.number(),
    elapsedAt: v.exactOptional(v.number()),
  }),
  token: v.object({
    name: v.string(),
    role: v.picklist(["read", "deploy", "admin"]),
    /** SHA-256 of the token, hex. */
    hash: v.string(),
    createdAt: v.number(),
    expiresAt: v.exactOptional(v.number()),
  }),
  state: v.object({
    hash: v.string(),
    /** The machine has started it (whatever became of it), rather than only loaded it. */
    launched: v.boolean(),
    load: v.string(),
    active: v.string(),
    sub: v.string(),
    mainPid: v.number(),
    restarts: v.number(),
    changedAt: v.number(),
    /** Of a unit with health checks. */
    health: v.exactOptional(v.picklist(["starting", "healthy", "unready", "unhealthy"])),
    /** It failed though Restart= wants it to run, or is never well for long: its machine has given it up. */
    gaveUp: v.exactOptional(v.boolean()),
    /** The launch that it was started for and that is over there, whatever it came to. */
    ended: v.exactOptional(v.string()),
    /** How its start ended, where that came to nothing: `dependency`, `canceled`, … */
    notStarted: v.exactOptional(v.string()),
    /** It did its work there and is inactive again: as good as active to those who need it. */
    done: v.exactOptional(v.boolean()),
  }),
};

export type UnitRecord = v.InferOutput<typeof schemas.unit>;
export type DesiredRecord = v.InferOutput<typeof schemas.desired>;
export type ScheduleRecord = v.InferOutput<typeof schemas.schedule>;
export type MachineRecord = v.InferOutput<typeof schemas.machine>;
export type OverrideRecord = v.InferOutput<typeof schemas.override>;
export type RolloutRecord = v.InferOutput<typeof schemas.rollout>;
export type FailureRecord = v.InferOutput<typeof schemas.failure>;
export type TimerRecord = v.InferOutput<typeof schemas.timer>;
export type TokenRecord = v.InferOutput<typeof schemas.token>;
export type StateRecord = v.InferOutput<typeof schemas.state>;

export interface Records {
  unit: UnitRecord;
  desired: DesiredRecord;
  schedule: ScheduleRecord;
  machine: MachineRecord;
  override: OverrideRecord;
  rollout: RolloutRecord;
  finished: v.InferOutput<typeof schemas.finished>;
  failure: FailureRecord;
  timer: TimerRecord;
  token: TokenRecord;
  state: StateRecord;
}

export function encodeRecord<K extends keyof Records>(_kind: K, record: Records[K]): string {
  return JSON.stringify(record);
}

/** The record, or undefined where the value is none: somebody else's write must not stop a node. */
export function decodeRecord<K extends keyof Records>(
  kind: K,
  value: Uint8Array,
): Records[K] | undefined {
  try {
    const parsed = v.safeParse(schemas[kind], JSON.parse(Buffer.from(value).toString("utf8")));
    return parsed.success ? (parsed.output as Records[K]) : undefined;
  } catch {
    return undefined;
  }
}
