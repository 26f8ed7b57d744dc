import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { CLUSTER_ID } from "@flotilla/kv-client/internal";
import { expect, onTestFinished, test } from "vitest";
import { publicId } from "../server/member-record.js";
import { joinCluster } from "./join.js";
import { resolveOptions } from "./options.js";

const OWN = "http://127.0.0.1:1";

/** A member's peer port that knows one member, at the URL of who joins. */
async function peerThatKnows(id: number, name: string): Promise<string> {
  const server = createServer((_, response) => {
    response.setHeader(CLUSTER_ID, "7");
    response.end(`[{"id":${publicId(id)},"name":"${name}","peerURLs":["${OWN}"]}]`);
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a re-added member gets its new ID, even if it asks a lagging member first", async () => {
  const lagging = await peerThatKnows(4, "b");
  const current = await peerThatKnows(5, "");
  const initialCluster = { a: [lagging], c: [current], b: [OWN] };
  const options = { name: "b", initialCluster, initialClusterState: "existing" } as const;
  const { identity } = await joinCluster(resolveOptions(options), null);
  expect(identity.memberId).toBe(5);
  const alone = { ...options, initialCluster: { a: [lagging], b: [OWN] } };
  await expect(joinCluster(resolveOptions(alone), null)).rejects.toMatchObject({
    code: "member-exists",
  });
});
