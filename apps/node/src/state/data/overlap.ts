/** The kinds of work that change or read data, and that last long enough to meet each other. */
export const OPERATIONS = [
  /** A backup reads data, and leaves its writers running. */
  "backup",
  /** A backup has stopped writers, until they serve again. */
  "backup-stop",
  /** `backup restore`. */
  "restore",
  /** A volume gets another copy: a move, a drain, or the restore of an archive or a snapshot. */
  "move",
  /** A standby takes over from a machine that is down or shutting down. */
  "failover",
  /** `up` with its checkpoint, `rollback`, `start`, `restart` and `down -v`. */
  "deployment",
  /** `rollback --data`. */
  "data-rollback",
  /** `up --from` reads the live data of its source. */
  "project-copy",
] as const;

/** A kind of work in {@link OVERLAP}. */
export type Operation = (typeof OPERATIONS)[number];

/** The fate of an operation that begins while another has a claim on one of its resources. */
export type Overlap =
  /** Both continue. */
  | "runs"
  /** It begins when the other has ended, and says what it waits for. */
  | "waits"
  /** A command fails and names the other. A controller tries again later. */
  | "refused"
  /** It begins at once. The other gives up its attempt: a backup repeats it, and the rest fail. */
  | "interrupts";

/**
 * The one table of which operations may overlap, as `OVERLAP[running][beginning]`. It applies only to
 * operations that share a resource. docs/reference/backup-methods.md#overlapping-operations shows it to users.
 */
export const OVERLAP: Readonly<Record<Operation, Readonly<Record<Operation, Overlap>>>> = {
  backup: {
    backup: "refused",
    "backup-stop": "refused",
    restore: "interrupts",
    move: "interrupts",
    failover: "interrupts",
    deployment: "runs",
    "data-rollback": "interrupts",
    "project-copy": "runs",
  },
  "backup-stop": {
    backup: "refused",
    "backup-stop": "refused",
    restore: "interrupts",
    move: "interrupts",
    failover: "interrupts",
    deployment: "waits",
    "data-rollback": "interrupts",
    "project-copy": "waits",
  },
  restore: {
    backup: "waits",
    "backup-stop": "waits",
    restore: "refused",
    move: "refused",
    failover: "interrupts",
    deployment: "waits",
    "data-rollback": "waits",
    "project-copy": "waits",
  },
  move: {
    backup: "waits",
    "backup-stop": "waits",
    restore: "refused",
    move: "refused",
    failover: "interrupts",
    deployment: "waits",
    "data-rollback": "waits",
    "project-copy": "waits",
  },
  failover: {
    backup: "waits",
    "backup-stop": "waits",
    restore: "refused",
    move: "refused",
    failover: "refused",
    deployment: "waits",
    "data-rollback": "waits",
    "project-copy": "waits",
  },
  deployment: {
    backup: "waits",
    "backup-stop": "waits",
    restore: "refused",
    move: "refused",
    failover: "runs",
    deployment: "waits",
    // A rollback cancels the deployment that it undoes.
    "data-rollback": "interrupts",
    "project-copy": "waits",
  },
  "data-rollback": {
    backup: "waits",
    "backup-stop": "waits",
    restore: "refused",
    move: "refused",
    failover: "runs",
    deployment: "waits",
    "data-rollback": "waits",
    "project-copy": "waits",
  },
  "project-copy": {
    backup: "runs",
    "backup-stop": "waits",
    restore: "refused",
    move: "refused",
    failover: "runs",
    deployment: "waits",
    "data-rollback": "waits",
    "project-copy": "runs",
  },
};

/** How long an operation waits for others before it fails, in milliseconds. */
export const CLAIM_WAIT_MS: number = 30 * 60_000;
