import { expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { startStore } from "../../src/index.js";
import { TestCertificates } from "../support/security.js";

test("certificates that are renewed, by another authority, are taken without a restart", async () => {
  await using certificates = await TestCertificates.make();
  await using store = await startStore({
    clientTls: certificates.server,
    listenClientUrls: ["https://127.0.0.1:0"],
  });
  const options = { endpoints: store.clientUrls, tls: certificates.client };
  await using kv = connect(options);
  await kv.put("a", "1");
  await certificates.renew();
  // New connections: the files are looked at once a second on either side.
  await expect
    .poll(
      async () => {
        await using fresh = connect({ ...options, timeoutMs: 2000 });
        return await fresh.put("a", "2").then(() => "let in", String);
      },
      { interval: 300 },
    )
    .toBe("let in");
  await kv.put("a", "3");
});

test("a server that another authority vouches for is not trusted, nor one of another name", async () => {
  await using certificates = await TestCertificates.make();
  await using others = await TestCertificates.make();
  await using store = await startStore({
    clientTls: certificates.server,
    listenClientUrls: ["https://127.0.0.1:0"],
  });
  const refused = async (tls: object): Promise<void> => {
    await using kv = connect({ endpoints: store.clientUrls, tls, timeoutMs: 500 });
    await expect(kv.get("a")).rejects.toMatchObject({ status: "Unavailable" });
  };
  await refused(others.client);
  await refused({ ...certificates.client, serverName: "elsewhere" });
  const tls = { ...certificates.client, serverName: "localhost" };
  await using kv = connect({ endpoints: store.clientUrls, tls });
  expect(await kv.get("a")).toBeNull();
  expect(() => connect({ endpoints: ["a:1"], tls: { caFile: "/missing.crt" } })).toThrow(
    "/missing.crt",
  );
});
