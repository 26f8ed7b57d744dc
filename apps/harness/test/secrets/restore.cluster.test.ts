import { statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { flotilla, keyFile, printed, randomText, service, sha256 } from "./support.js";

it("restores secrets from a backup and the exported key", async () => {
  const directory = temporaryDirectory();
  const create = async (name) => {
    const options = { directory: join(directory, name), members: 1 };
    return untilFinished(await FlotillaCluster.create(options)).members[0];
  };
  const [backup, key] = ["backup.db", "cluster.key"].map((file) => join(directory, file));
  const password = randomText();
  const content = service("printenv PASSWORD | sha256sum", "Secret=db,type=env,target=PASSWORD");

  const original = await create("original");
  // The restored cluster waits for this machine's lease to expire.
  original.start("--machine-ttl=3");
  await original.ready();
  await original.api.secrets.set("secret", "db", password);
  await original.api.put("db.service", { content, desired: "inactive" });
  expect(flotilla(original, ["kv", "save", backup]).code).toBe(0);
  expect(flotilla(original, ["secret", "key", "export", key]).code).toBe(0);
  expect(statSync(key).mode & 0o777).toBe(0o600);
  await original.stop();

  const restored = await create("restored");
  restored.start(`--restore=${backup}`);
  await restored.process.exited;
  restored.start(LONG_LEASES);
  await restored.ready();
  await expect(restored.api.secrets.set("secret", "new", "x")).rejects.toMatchObject({
    message: expect.stringContaining("no reachable manager has the cluster key"),
    hint: expect.stringContaining("flotilla secret key import"),
  });
  expect(keyFile(restored)).toBeUndefined();
  await restored.api.put("db.service", { desired: "launched" });
  await waitFor("the unit to say what it waits for", async () =>
    JSON.stringify(await restored.api.status("db.service")).includes("secret key import"),
  );

  expect(flotilla(restored, ["secret", "key", "import", backup]).stderr).toContain(
    "not a cluster key",
  );
  expect(flotilla(restored, ["secret", "key", "import", key]).code).toBe(0);
  await printed(restored, "db.service", sha256(`${password}\n`));
});
