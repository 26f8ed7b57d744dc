import { expect, it } from "vitest";
import { startBackupState } from "../../../test/support/backup-state.js";
import { clusterFindings } from "./findings.js";
import { StandbyGroups } from "./groups.js";
import { standbyInfo } from "./status.js";

/** The volume has failed over from m1 to m2, and m1 is still down. */
async function afterFailover() {
  const cluster = await startBackupState();
  for (const [id, { value }] of [...cluster.view.machines]) {
    const capabilities = [...value.capabilities, "snapshots"];
    await cluster.put("machine", id, { ...value, capabilities });
  }
  await cluster.unit("db", "Volume=rows:/rows", "VolumePolicy=rows standby=yes");
  const standby = { machine: "m1", maxLossMs: 10_000 };
  await cluster.put("volume", "rows", { ...cluster.value("volume", "rows"), standby });
  await cluster.remove("machine", "m1");
  const member = { describe: () => ({ members: [] }) };
  const findings = () =>
    clusterFindings({ ...cluster, member, groups: new StandbyGroups(cluster) });
  return { ...cluster, findings };
}

it("says after a failover that the cluster makes a new standby, and where", async () => {
  expect((await afterFailover()).findings()).toMatchObject([
    { code: "standby-missing", hint: expect.stringMatching(/^wait: .* new standby on m3;/) },
  ]);
});

it("says which machine to start, or to add one, if no other can take the standby", async () => {
  const cluster = await afterFailover();
  await cluster.put("machine", "m3", { ...cluster.value("machine", "m3"), capabilities: [] });
  expect(cluster.findings()).toMatchObject([
    { code: "standby-missing", hint: expect.stringMatching(/^start m1, or add a machine with/) },
  ]);
});

it("says that a standby is missing, and not that it is down, once its machine was removed", async () => {
  const cluster = await afterFailover();
  const machine = cluster.value("machine", "m3");
  await cluster.remove("machine", "m3");
  const addresses = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
  const member = { name: "m1", role: "worker", joinedAt: 0, ...addresses };
  await cluster.put("member", "m1", { ...member, removed: true });
  const info = standbyInfo({ ...cluster, groups: new StandbyGroups(cluster) }, "rows");
  expect([info.state, info.machineName]).toEqual(["missing", undefined]);
  const hint = expect.stringMatching(/^add a machine with/);
  expect(cluster.findings()).toMatchObject([
    { what: "it has no standby to fail over to: no other machine is up", hint },
  ]);
  // Its lease outlasts the removal.
  await cluster.put("machine", "m1", {
    ...machine,
    id: "m1",
    name: "m1",
    availability: "draining",
  });
  expect(cluster.findings()).toMatchObject([
    { what: "it has no standby to fail over to: m1 was removed" },
  ]);
});
