import { Buffer } from "node:buffer";
import { once } from "node:events";
import { encode, Reader, readLeaseId, writeLeaseTtlResponse } from "@flotilla/kv-client/internal";
import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startMalformedServer } from "../support/malformed-server.js";

test("an answer to a keep-alive that is no message fails the call, not the process", async () => {
  await using server = await startMalformedServer(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    "bidi",
    (call) => call.on("data", () => call.write(Buffer.from([0xff, 0xff, 0xff]))),
  );
  await using kv = connect({ endpoints: [server.url] });
  await expect(kv.leaseKeepAlive(1n)).rejects.toMatchObject({ code: "internal" });
});

test("renewals share a stream until the server ends it or the client closes", async () => {
  const calls: { end(): void }[] = [];
  let ended = 0;
  const header = { clusterId: 1n, memberId: 1n, revision: 1, raftTerm: 1 };
  await using server = await startMalformedServer(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    "bidi",
    (call) => {
      calls.push(call);
      call.on("data", (bytes) => {
        const id = readLeaseId(new Reader(bytes));
        call.write(encode(writeLeaseTtlResponse, { header, id, ttl: Number(id) }));
      });
      call.on("end", () => {
        ended++;
        call.end();
      });
    },
  );
  await using kv = connect({ endpoints: [server.url] });
  expect([await kv.leaseKeepAlive(1n), await kv.leaseKeepAlive(2n)]).toEqual([1, 2]);
  await expect(kv.leaseKeepAlive(0n)).rejects.toMatchObject({ code: "lease-not-found" });
  expect(calls).toHaveLength(1);
  expect(await Promise.all([3n, 4n].map((id) => kv.leaseKeepAlive(id)))).toEqual([3, 4]);
  await expect.poll(() => ended).toBe(1);
  for (const call of calls) call.end();
  expect(await kv.leaseKeepAlive(5n)).toBe(5);
  expect(calls).toHaveLength(3);
  const last = once(calls[2], "end");
  await kv.close();
  await last;
});
