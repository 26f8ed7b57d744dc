import type { Fault, FaultContext } from "./fault.js";

/** Crashes a member and restarts it, immediately or after a delay. */
export const crash: Fault = {
  kind: "crashEvery",
  inject(context) {
    const { group, random } = context;
    const member = random.pick(group.present);
    group.stop(member);
    scheduleRestart(context, member.id);
  },
};

/** Stalls a member, as garbage collection, a suspended virtual machine or swapping would. */
export const pause: Fault = {
  kind: "pauseEvery",
  inject({ group, random }) {
    group.pause(random.pick(group.present).id, random.between(200, 5_000));
  },
};

/** One step of a rolling upgrade: restarts a member on the next version, or an earlier one. */
export const upgrade: Fault = {
  kind: "upgradeEvery",
  inject(context) {
    const { group, random } = context;
    const member = random.pick(group.present);
    group.stop(member);
    group.upgrade(member);
    scheduleRestart(context, member.id);
  },
};

/** Schedules a restart of this member instance, but not of a later one that reuses its ID. */
export function scheduleRestart({ group, random, later }: FaultContext, id: number): void {
  const member = group.members.get(id)!;
  later(random.chance(0.5) ? 0 : random.between(100, 10_000), () => group.start(member));
}
