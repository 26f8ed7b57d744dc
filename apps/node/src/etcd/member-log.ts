import type { StoreMember, StoreStatus } from "@flotilla/kv";
import type { Logger } from "pino";

/**
 * The polling interval in milliseconds. It also limits the log rate, because changes that are
 * undone between polls are not logged.
 */
const LOOK_MS = 500;

/** Logs cluster changes with etcd's messages. Returns a function that stops logging. */
export function logChanges(member: Pick<StoreMember, "status">, log: Logger): () => void {
  // Log the leader even if it was known before the first poll.
  let before: StoreStatus = { ...member.status(), leader: 0n, diskFull: false };
  const look = (): void => {
    const now = member.status();
    logLeader(before, now, log);
    logMembers(before, now, log);
    logAlarms(before, now, log);
    logDisk(before, now, log);
    before = now;
  };
  const timer = setInterval(look, LOOK_MS);
  return () => clearInterval(timer);
}

function logLeader(before: StoreStatus, now: StoreStatus, log: Logger): void {
  if (before.leader === now.leader) return;
  const term = now.raftTerm;
  const [from, to] = [before.leader, now.leader].map((id) => id.toString(16));
  if (now.leader === 0n) {
    log.warn({ leader: from, term }, "lost leader; writes are unavailable until one is elected");
  } else if (before.leader === 0n) log.info({ leader: to, term }, "elected leader");
  else log.info({ from, to, term }, "changed leader");
}

function logAlarms(before: StoreStatus, now: StoreStatus, log: Logger): void {
  const alarmsOf = ({ alarms }: StoreStatus): Map<string, object> =>
    new Map(
      alarms.map(({ member, type }) => [
        `${member} ${type}`,
        { member: member.toString(16), type },
      ]),
    );
  const [old, present] = [alarmsOf(before), alarmsOf(now)];
  for (const [key, alarm] of present) if (!old.has(key)) log.error(alarm, "alarm raised");
  for (const [key, alarm] of old) if (!present.has(key)) log.info(alarm, "alarm disarmed");
}

function logDisk(before: StoreStatus, now: StoreStatus, log: Logger): void {
  if (now.diskFull === before.diskFull) return;
  if (now.diskFull) log.error("log disk is full; writes are unavailable until space is freed");
  else log.info("log disk has free space again");
}

function logMembers(before: StoreStatus, now: StoreStatus, log: Logger): void {
  const known = new Map(before.members.map((one) => [one.id, one]));
  for (const { id, name, peerUrls, learner } of now.members) {
    const fields = { "member-id": id.toString(16), name, "peer-urls": peerUrls, learner };
    const old = known.get(id);
    known.delete(id);
    if (old === undefined) log.info(fields, "added member");
    else if (old.learner && !learner) log.info(fields, "promoted member");
  }
  for (const { id, name, peerUrls } of known.values()) {
    log.warn({ "member-id": id.toString(16), name, "peer-urls": peerUrls }, "removed member");
  }
}
