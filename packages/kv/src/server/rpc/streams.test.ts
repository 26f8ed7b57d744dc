import { setImmediate as turn } from "node:timers/promises";
import { encode, Reader, readLeaseTtlResponse, writeLeaseId } from "@flotilla/kv-client/internal";
import { expect, test } from "vitest";
import type { Backend } from "../backend.js";
import type { LeaseService } from "../services/lease-service.js";
import type { RpcStream } from "./rpc.js";
import { keepAliveMethod } from "./streams.js";

test("a keep-alive is answered with the revision of before the renewal", async () => {
  let revision = 3;
  const header = () => ({ clusterId: 1n, memberId: 1n, revision, raftTerm: 1 });
  const lease = {
    keepAlive: async () => {
      await turn();
      // The lease was renewed, then revoked, and that applied, before the answer is written.
      revision = 4;
      return 10;
    },
  };
  const method = keepAliveMethod({ header } as Backend, lease as unknown as LeaseService);
  if (method.kind !== "bidi") throw new Error("no stream");
  const answer = await new Promise<Uint8Array>((resolve) => {
    const write = (message: Uint8Array): boolean => {
      resolve(message);
      return true;
    };
    method.open({ write } as RpcStream).message(encode(writeLeaseId, 7n));
  });
  const { ttl, header: reported } = readLeaseTtlResponse(new Reader(answer));
  expect([ttl, reported.revision]).toEqual([10, 3]);
});
