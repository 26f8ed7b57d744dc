import { expect, it } from "vitest";
import { MemoryNetwork, RaftGroup } from "../index.js";

it("needs no codec, context or learner flag, and refuses commands that JSON would change", async () => {
  await using group = await RaftGroup.open({
    id: 1,
    clusterId: "defaults",
    members: [{ id: 1, address: "a" }],
    storage: "memory",
    transport: new MemoryNetwork().transport(1),
    stateMachine: {
      apply: (entries) => entries.map(({ command }) => command),
      async *snapshot() {},
      async restore() {},
    },
  });
  await group.waitForLeader();
  expect(await group.propose({ set: ["é", 1, null] })).toEqual({ set: ["é", 1, null] });
  for (const command of [
    null,
    undefined,
    Number.NaN,
    { a: Buffer.of(1) },
    [new Map()],
    new Date(),
    1n,
  ]) {
    await expect(group.propose(command)).rejects.toThrow("pass a codec");
  }

  await group.addLearner({ id: 2, address: "b" });
  await group.updateMember({ id: 2, address: "b", context: Uint8Array.of(7) });
  await group.updateMember({ id: 2, address: "c" });
  expect(group.members()).toEqual([
    { id: 1, address: "a", context: new Uint8Array(), learner: false },
    { id: 2, address: "c", context: Uint8Array.of(7), learner: true },
  ]);
});
