import { expect, it } from "vitest";
import { DEBIAN_ETCD, EtcdCluster, FlotillaCluster, waitFor } from "../../src/index.js";
import { has, LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { keyFile, printed, randomText, service, sha256 } from "./support.js";

it.runIf(has(DEBIAN_ETCD))("keeps secrets in an external etcd", async () => {
  const directory = temporaryDirectory();
  const etcd = untilFinished(
    await EtcdCluster.start({ directory, members: 1, command: [DEBIAN_ETCD] }),
  );
  const store = etcd.endpoints[0].replace("http:", "etcd:");
  const cluster = untilFinished(
    await FlotillaCluster.create({ directory, members: 2, store, flags: [LONG_LEASES] }),
  );
  const [manager, worker] = cluster.members;
  manager.start();
  worker.start("--engine=false");
  await Promise.all([manager.ready(), worker.ready()]);

  const [first, second] = [randomText(), randomText()];
  await manager.api.secrets.set("secret", "db", first);
  const content = service(
    "printenv PASSWORD | sha256sum",
    "Secret=db,type=env,target=PASSWORD",
    `[X-Fleet]\nGlobal=yes`,
  );
  await manager.api.put("db.service", { content, desired: "launched" });
  const onBoth = (value) =>
    waitFor("both machines to print the value's hash", async () => {
      const hash = sha256(`${value}\n`);
      return (await printed(manager, "db.service", hash)).split(hash).length > 2;
    });
  await onBoth(first);

  await manager.api.putRollout("db.service", { content, healthyMs: 0 });
  await manager.api.secrets.set("secret", "db", second);
  await onBoth(second);
  expect(keyFile(manager)).toBeDefined();
  expect(keyFile(worker)).toBeUndefined();
});
