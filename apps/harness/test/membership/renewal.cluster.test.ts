import { connect } from "@flotilla/kv/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { GLOBAL_UNIT, type Machine, Site } from "./machines.js";

const site = new Site();
let all: Machine[];

beforeAll(async () => {
  // The others take the lifetime from the first machine.
  all = [
    await site.local("n1", "--certificate-lifetime=5s"),
    await site.local("n2"),
    await site.local("n3"),
  ];
  const token = await all[0].init();
  const forWorkers = await all[0].api.membership.createJoinToken({ role: "worker" });
  await Promise.all([all[1].join(token), all[2].join(forWorkers.token)]);
  await all[0].api.put("all.service", { content: GLOBAL_UNIT, desired: "launched" });
});
afterAll(() => site[Symbol.asyncDispose]());

const expiries = () => all.map(({ certificate }) => Date.parse(certificate.validTo));

it("renews certificates under load without dropping a lease", async () => {
  const [n1, n2, n3] = all;
  const pids = await n1.pidsOf("all.service", 3);
  await using store = connect({
    endpoints: [n2.addresses.clientUrl],
    tls: n1.tls,
    timeoutMs: 60_000,
  });
  const leases = async () => {
    const { kvs } = await store.range("/flotilla/machines/", { prefix: true });
    return kvs.map(({ lease, createRevision }) => [lease, createRevision]);
  };
  const before = await waitFor("the store", leases);
  const own = await store.leaseGrant(30);
  const logged = all.map(({ daemon }) => daemon!.output().length);

  // Every connection outlives the certificate with which it was opened.
  const end = Math.max(...expiries()) + 1_000;
  let rounds = 0;
  while (Date.now() < end || Math.min(...expiries()) <= end) {
    expect(rounds++).toBeLessThan(100_000);
    const writes = Array.from({ length: 8 }, (_, i) =>
      store.put(`/load/${i}`, "x", { lease: own.id }),
    );
    await Promise.all([...writes, store.leaseKeepAlive(own.id), n3.api.states()]);
  }

  expect(await leases()).toEqual(before);
  expect(await n3.pidsOf("all.service", 3)).toEqual(pids);
  for (const [i, { daemon }] of all.entries()) {
    expect(daemon!.output().slice(logged[i])).not.toMatch(/lease expired|"registered"/);
  }
  // A new connection between machines uses the renewed certificates on both sides.
  await waitFor("the status from all machines", async () => {
    return (await n1.api.reports()).reports.length === 3;
  });
});

it("brings the whole cluster back after every certificate has expired", async () => {
  await site.stopAll();
  await waitFor("the certificates to expire", () => Date.now() > Math.max(...expiries()));
  const [n1, n2, n3] = all;
  n3.start();
  await n3.printed(/waiting for a manager/);
  n1.start();
  n2.start();
  await n3.printed(/renewed the expired certificate/);
  await n3.sees("voter up", "learner up", "worker up");
  await n3.pidsOf("all.service", 3);
});
