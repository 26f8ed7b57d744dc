import type { Fault } from "./fault.js";
import { scheduleRestart } from "./process-faults.js";

/** Fails a member's next fsync. The member is restarted later if it has stopped by then. */
export const syncError: Fault = {
  kind: "syncErrorEvery",
  inject(context) {
    const member = context.random.pick(context.group.present);
    member.failNextSync();
    context.later(2_000, () => scheduleRestart(context, member.id));
  },
};

/** Fills a disk temporarily. If it is the leader's, the leader transfers leadership. */
export const diskFull: Fault = {
  kind: "diskFullEvery",
  inject({ group, random, later }) {
    const member = random.pick(group.present);
    member.setDiskFull(true);
    if (group.leader() === member) member.transferLeader(random.pick(group.present).id);
    later(random.between(500, 10_000), () => member.setDiskFull(false));
  },
};

/** Stops a member and corrupts its log, provided that a majority of intact copies remains. */
export const rot: Fault = {
  kind: "rotEvery",
  inject(context) {
    const { group, random } = context;
    const member = random.pick(group.present);
    if (!group.canLose(member.id)) return;
    group.stop(member);
    member.rot();
    scheduleRestart(context, member.id);
  },
};

/** Destroys a member's disk, provided that a majority of intact copies remains. */
export const wipe: Fault = {
  kind: "wipeEvery",
  inject({ group, random }) {
    const member = random.pick(group.present);
    if (group.canLose(member.id)) group.lose(member);
  },
};
