import { expect, test, vi } from "vitest";
import { connect } from "../client/index.js";
import { startProxy, startStore } from "../index.js";

test("a refused registration is reported, and succeeds once the cluster allows it", async () => {
  await using store = await startStore();
  await using anonymous = connect({ endpoints: store.clientUrls });
  await anonymous.auth.addUser("root", "secret");
  await anonymous.auth.addRole("root");
  await anonymous.auth.grantRole("root", "root");
  await anonymous.auth.enable();
  const outcomes = [];

  await using _proxy = await startProxy({
    endpoints: store.clientUrls,
    resolver: { prefix: "proxies", ttlSeconds: 5 },
    onTaskOutcome: (description, error) => outcomes.push([description, error?.code]),
  });
  const task = "register the proxy under proxies";
  await vi.waitFor(() => expect(outcomes[0]).toEqual([task, "user-empty"]), 10_000);

  await using root = connect({
    endpoints: store.clientUrls,
    auth: { username: "root", password: "secret" },
  });
  await root.auth.disable();
  await vi.waitFor(() => expect(outcomes.at(-1)).toEqual([task, undefined]), 20_000);
}, 40_000);
