import type { AlarmType, RaisedAlarm, RequestOp, TxnRequest } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AlarmAction, PlainCommand } from "@flotilla/kv-client/internal";

/** Commands that change no keys. */
const SETTINGS: ReadonlySet<PlainCommand["type"]> = new Set(["alarm", "auth", "limit"]);

/** etcd's names of alarms. */
export const ALARM_NAMES: Readonly<Record<AlarmType, string>> = {
  "no-space": "NOSPACE",
  corrupt: "CORRUPT",
};

/**
 * The active alarms. They are replicated like keys, so this class is deterministic and uses no
 * clock. Every member rejects the commands that an alarm blocks, like etcd's `applierV3Capped` and
 * `applierV3Corrupt`.
 */
export class AlarmState {
  readonly #raised = new Map<string, RaisedAlarm>();

  has(type: AlarmType, member?: bigint): boolean {
    if (member !== undefined) return this.#raised.has(keyOf({ member, type }));
    if (this.#raised.size === 0) return false;
    return this.list().some((alarm) => alarm.type === type);
  }

  /** Returns the alarms, sorted by member ID. */
  list(): readonly RaisedAlarm[] {
    return [...this.#raised.values()].sort(
      (a, b) => Number(a.member - b.member) || a.type.localeCompare(b.type),
    );
  }

  /** Applies a change and returns the alarms that it changed. */
  apply({ action, member, alarm: type }: AlarmAction): readonly RaisedAlarm[] {
    const alarm = { member, type };
    const key = keyOf(alarm);
    if (this.#raised.has(key) === (action === "activate")) return [];
    if (action === "activate") this.#raised.set(key, alarm);
    else this.#raised.delete(key);
    return [alarm];
  }

  /** Throws KvError `no-space` or `corrupt` if an active alarm blocks the command. */
  check(command: PlainCommand): void {
    if (this.#raised.size === 0 || SETTINGS.has(command.type)) return;
    if (this.has("corrupt")) throw new KvError("corrupt");
    if (this.has("no-space") && grows(command)) throw new KvError("no-space");
  }
}

function keyOf({ member, type }: RaisedAlarm): string {
  return `${type} ${member}`;
}

/** Whether a command may make the store larger. */
function grows(command: PlainCommand): boolean {
  if (command.type === "txn") return puts(command.request);
  return command.type === "put" || command.type === "lease-grant";
}

/** Whether a transaction may put something, in either branch. */
export function puts(request: TxnRequest): boolean {
  const may = (op: RequestOp): boolean =>
    op.type === "put" || (op.type === "txn" && puts(op.request));
  return request.success.some(may) || request.failure.some(may);
}
