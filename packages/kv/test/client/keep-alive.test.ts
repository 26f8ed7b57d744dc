import { Buffer } from "node:buffer";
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
