import { expect, it } from "vitest";
import { DrivenStore } from "../../../test/store/driven-store.js";
import { Lessor } from "../../lease/lessor.js";
import { LeaseService } from "./lease-service.js";

const OWN = 1n;
const FOREIGN = 2n;
const EMPTY = 3n;
const TTL = 3;
const policy = { reason: "a worker", mayDelete: ({ from }) => from.startsWith("own/") };

/** A member whose linearizable reads each run `barrier`. */
function member({ isLeader, barrier }) {
  const kv = new DrivenStore();
  const clock = { now: 0 };
  const lessor = new Lessor({ store: kv.store, now: () => clock.now, minTtlSeconds: 2 });
  if (isLeader) lessor.promote(kv.term);
  for (const id of [OWN, FOREIGN, EMPTY]) kv.grant(id, TTL);
  kv.put("own/a", "", OWN);
  kv.put("other/a", "", FOREIGN);

  const backend = {
    store: kv.store,
    lessor,
    log: { isLeader },
    guard: { enabled: false },
    checkNotLearner() {},
    readBarrier: async () => barrier({ kv, clock }),
  };
  const service = new LeaseService(backend, { keepAlive: async () => TTL });
  return { clock, lessor, renew: (id) => service.keepAlive(id, { caller: { policy } }) };
}

function slowQuorum({ clock }) {
  clock.now += 2_000;
}

it("keeps a lease whose renewal arrived in time, while the quorum is slow", async () => {
  const { clock, renew } = member({ isLeader: true, barrier: slowQuorum });
  clock.now = 2_000;
  await expect(renew(OWN)).resolves.toBe(TTL);
});

it("does not revive a lease whose renewal arrived late", async () => {
  const { clock, renew } = member({ isLeader: true, barrier: slowQuorum });
  clock.now = 3_000;
  await expect(renew(OWN)).rejects.toMatchObject({ code: "lease-not-found" });
});

it("does not prolong another caller's lease", async () => {
  const { clock, lessor, renew } = member({ isLeader: true, barrier: slowQuorum });
  await expect(renew(FOREIGN)).rejects.toMatchObject({ code: "permission-denied" });
  clock.now = 3_000;
  expect(lessor.expired()).toContain(FOREIGN);
});

it("forwards a holder's renewal without catching up first", async () => {
  const { renew } = member({ isLeader: false, barrier: () => expect.unreachable() });
  await expect(renew(OWN)).resolves.toBe(TTL);
});

it("catches up before it believes that a lease is empty", async () => {
  const { renew } = member({ isLeader: false, barrier: ({ kv }) => kv.put("other/b", "", EMPTY) });
  await expect(renew(EMPTY)).rejects.toMatchObject({ code: "permission-denied" });
});
