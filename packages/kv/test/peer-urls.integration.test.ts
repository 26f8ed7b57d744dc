import { freePorts } from "@flotilla/test-support";
import { expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { type StoreMember, startMember } from "../src/index.js";
import { temporaryDirectory } from "./support/temporary.js";

test("a member is reached at whichever of its peer URLs answers", async () => {
  const [first, dead, second] = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`) as [
    string,
    string,
    string,
  ];
  const common = {
    initialCluster: { a: [first], b: [dead, second] },
    heartbeatMs: 50,
    electionMs: 500,
  };
  await using a = await startMember({ ...common, name: "a", listenPeerUrls: [first] });
  await using b = await startMember({ ...common, name: "b", listenPeerUrls: [second] });
  await Promise.all([a.ready(), b.ready()]);
  // What only the leader can do is asked of it at its peer URLs, too.
  const { id } = await a.local.leaseGrant(60);
  expect(await a.local.leaseKeepAlive(id)).toBe(60);
  expect(await b.local.leaseKeepAlive(id)).toBe(60);
});

test("a member removed while down detects it through any reachable peer URL", async () => {
  const [dead, first, second, third] = (await freePorts(4)).map(
    (port) => `http://127.0.0.1:${port}`,
  ) as [string, string, string, string];
  const initialCluster = { a: [first], b: [dead, second], c: [dead, third] };
  await using directory = await temporaryDirectory();
  const start = (name: "a" | "b" | "c", url: string): Promise<StoreMember> =>
    startMember({
      name,
      initialCluster,
      listenPeerUrls: [url],
      heartbeatMs: 50,
      electionMs: 500,
      ...(name === "a" ? { storage: { directory: directory.path } } : {}),
    });
  const a = await start("a", first);
  await using b = await start("b", second);
  await using c = await start("c", third);
  await Promise.all([a, b, c].map((member) => member.ready()));
  await a.stop();
  await using client = connect({ endpoints: [...b.clientUrls, ...c.clientUrls] });
  await client.cluster.remove(a.memberId);
  await using again = await start("a", first);
  await again.removed;
});
