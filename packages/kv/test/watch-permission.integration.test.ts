import { expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { startStore } from "../src/index.js";

test("a watch ends without further events when its user loses the permission", async () => {
  await using store = await startStore();
  const endpoints = [...store.clientUrls];
  await using admin = connect({ endpoints, auth: { username: "root", password: "secret" } });
  await admin.auth.addUser("root", "secret");
  await admin.auth.grantRole("root", "root");
  await admin.auth.addUser("ann", "secret");
  await admin.auth.addRole("staff");
  await admin.auth.grantPermission("staff", "read", "a/", { prefix: true });
  await admin.auth.grantRole("ann", "staff");
  await admin.auth.enable();
  await using ann = connect({ endpoints, auth: { username: "ann", password: "secret" } });
  const watch = ann.watch("a/", { prefix: true, startRevision: 1 })[Symbol.asyncIterator]();
  await admin.put("a/1", "seen");
  expect((await watch.next()).value?.events).toHaveLength(1);
  // Another change of users and roles is none of its business.
  await admin.auth.addRole("more");
  await admin.put("a/2", "seen");
  expect((await watch.next()).value?.events).toHaveLength(1);
  await admin.auth.revokeRole("ann", "staff");
  await admin.put("a/3", "secret");
  await expect(watch.next()).rejects.toMatchObject({ code: "permission-denied" });
});
