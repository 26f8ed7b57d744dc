import type { Buffer } from "node:buffer";
import type { AlarmType, RaisedAlarm } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AlarmAction, Writer } from "@flotilla/kv-client/internal";
import { encode, Reader } from "@flotilla/kv-client/internal";

/** etcd's numbers (`AlarmType`, `AlarmAction`). */
const TYPES: readonly AlarmType[] = ["no-space", "corrupt"];
const ACTIONS: readonly AlarmAction["action"][] = ["activate", "deactivate"];

/** etcd's `AlarmRequest`. */
export function writeAlarmAction(writer: Writer, change: AlarmAction): void {
  writer.int(3, TYPES.indexOf(change.alarm) + 1);
  writer.bigint(2, change.member);
  writer.int(1, ACTIONS.indexOf(change.action) + 1);
}

export function readAlarmAction(reader: Reader): AlarmAction {
  let action: AlarmAction["action"] | undefined;
  let alarm: AlarmType | undefined;
  let member = 0n;
  while (reader.next()) {
    if (reader.field === 1) action = ACTIONS[reader.enum() - 1];
    else if (reader.field === 2) member = reader.uint64();
    else if (reader.field === 3) alarm = TYPES[reader.enum() - 1];
    else reader.skip();
  }
  if (action === undefined || alarm === undefined) {
    throw new KvError("internal", "the log contains an unknown alarm");
  }
  return { action, member, alarm };
}

/** etcd's `AlarmMember`, which is also the key under which etcd stores it. */
export function encodeAlarm({ member, type }: RaisedAlarm): Buffer {
  return encode((writer: Writer) => {
    writer.int(2, TYPES.indexOf(type) + 1);
    writer.bigint(1, member);
  });
}

export function decodeAlarm(bytes: Uint8Array): RaisedAlarm {
  const reader = new Reader(bytes);
  let member = 0n;
  let type: AlarmType | undefined;
  while (reader.next()) {
    if (reader.field === 1) member = reader.uint64();
    else if (reader.field === 2) type = TYPES[reader.enum() - 1];
    else reader.skip();
  }
  if (type === undefined)
    throw new KvError("corrupt", "the stored data contains an unknown alarm type");
  return { member, type };
}
