import { join } from "node:path";
import { expect, it } from "vitest";
import { script, testProject } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { canBackUp, passwordFile } from "./support.js";

async function adminEtcdctl(cluster) {
  const [manager] = cluster.machines;
  const { endpoints, tlsFiles } = (await cluster.api.cluster()).store;
  return (command) =>
    manager.exec(
      "etcdctl",
      `--endpoints=${endpoints[0]}`,
      `--cacert=${tlsFiles.caFile}`,
      `--cert=${tlsFiles.certFile}`,
      `--key=${tlsFiles.keyFile}`,
      "--dial-timeout=60s",
      "--command-timeout=60s",
      ...command.split(" "),
    );
}

it.runIf(canBackUp)("refuses kv and etcdctl the deletion of all keys", async () => {
  await using cluster = await startNetworkCluster({ machines: 1 });
  const etcdctl = await adminEtcdctl(cluster);
  const refused = { code: 1, stderr: expect.stringContaining("the cluster's own records") };
  expect(await cluster.flotilla("kv", "del", "--prefix", "/")).toMatchObject(refused);
  expect(await etcdctl("del --prefix /")).toMatchObject(refused);
});

it.runIf(canBackUp)("backs up after etcdctl auth enable", { timeout: 600_000 }, async () => {
  await using cluster = await startNetworkCluster({ machines: 2, workers: 1 });
  const etcdctl = await adminEtcdctl(cluster);
  for (const command of ["user add root:secret", "user grant-role root root", "auth enable"]) {
    expect(await etcdctl(command)).toMatchObject({ code: 0 });
  }
  expect((await etcdctl("get /app")).stderr).toContain("user name is empty");

  const repository = join(cluster.root, "repository");
  await cluster.ok("backup", "configure", repository, "--password-file", passwordFile(cluster));
  const backup = await cluster.flotilla("backup", "run");
  expect(backup, backup.stderr).toMatchObject({ code: 0 });
  expect(backup.stdout + backup.stderr).toContain("saved Flotilla's projects and secrets");

  // The worker still follows the store, and writes to it.
  await cluster.loadBusybox();
  const app = testProject(cluster, "app");
  const onWorker = { volumes: ["data:/data"], "x-flotilla": { machine: "n2" } };
  app.write({ web: script("exec sleep 1000", onWorker) }, { volumes: { data: {} } });
  await app.ok("up");
  await cluster.ok("backup", "run");
});
