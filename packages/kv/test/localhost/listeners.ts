// Run by localhost.integration.test.ts where localhost is ::1, too: tells where it listens, and ends with its input.
import { once } from "node:events";
import { freePorts } from "@flotilla/test-support";
import { connect } from "../../src/client/index.js";
import { startMember, startProxy } from "../../src/index.js";

const anyPort = "http://localhost:0";
const metricsUrl = `http://localhost:${(await freePorts(1))[0]}`;
await using member = await startMember({
  listenClientUrls: [anyPort],
  listenPeerUrls: [anyPort],
  listenMetricsUrls: [metricsUrl],
});
await member.ready();
await using proxy = await startProxy({ endpoints: member.clientUrls, listenUrl: anyPort });

// Whichever family a server has, its clients find it by that name.
for (const host of ["127.0.0.1", "[::1]"]) {
  await using other = await startMember({ listenClientUrls: [`http://${host}:0`] });
  const port = new URL(other.clientUrls[0] ?? "").port;
  await using kv = connect({ endpoints: [`http://localhost:${port}`] });
  await kv.put("a", host);
}
console.log(JSON.stringify([...member.clientUrls, ...member.peerUrls, metricsUrl, proxy.url]));
await once(process.stdin.resume(), "end");
