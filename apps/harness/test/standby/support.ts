import { existsSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
} from "../network/cluster.js";

export const canRunStandby =
  canRunNetworkCluster && ["/bin/btrfs", "/dev/loop-control"].every((path) => existsSync(path));
if (!canRunStandby) console.warn("skipped: needs btrfs-progs and loop devices");

/** Outlasts a failover on a busy machine. */
export const SLOWLY = { timeoutMs: 180_000, intervalMs: 250 };

/** Returns a volume's copy in effect as a machine sees it, with the machines that hold it. */
export async function volumeOn(cluster: NetworkCluster, witness: NetworkMachine, name: string) {
  const copies = (await witness.api.volumes.list()).filter((copy) => copy.name === name);
  const volume = copies.find(({ standby }) => standby !== undefined);
  const machine = (id: string) => cluster.machines.find((one) => one.id === id);
  return {
    ...volume,
    primary: machine(volume.machine),
    second: machine(volume.standby.machine),
    orphans: copies.filter(({ state }) => state === "orphaned"),
  };
}

/** Waits until all machines are healthy voters and the volume's standby is current. */
export function settled(cluster: NetworkCluster, name: string) {
  const check = async () => {
    for (const { api } of cluster.machines) expect((await api.health()).status).toBe("ok");
    const volume = await volumeOn(cluster, cluster.machines[0], name);
    expect(volume).toMatchObject({ state: "ready", standby: { state: "current" } });
    expect(volume.standby.snapshotAt).toBeGreaterThan(since);
    return volume;
  };
  const since = Date.now();
  return waitFor("a current standby", check, SLOWLY);
}

/** A unit with the standby volume `data`. It writes nothing itself. */
export const IDLE_UNIT = `[Container]
Image=${BUSYBOX}
Exec=sleep 100000
Network=none
StopSignal=KILL
Volume=data:/data
[X-Flotilla]
VolumePolicy=data standby=yes
`;

/** Runs a script in the copy of `data` that is in effect, on its machine. */
export async function inVolume(cluster: NetworkCluster, witness: NetworkMachine, script: string) {
  const { primary, id } = await volumeOn(cluster, witness, "data");
  const directory = `${primary.data}/volumes/data/${id}`;
  const { code, stdout, stderr } = await primary.exec("sh", "-c", `cd ${directory} && ${script}`);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Waits until this machine has all that was written to `data` so far. */
export function shippedTo(
  cluster: NetworkCluster,
  witness: NetworkMachine,
  second: NetworkMachine,
) {
  const since = Date.now();
  const check = async () => {
    const { standby } = await volumeOn(cluster, witness, "data");
    expect(standby).toMatchObject({ state: "current", machine: second.id });
    return standby.snapshotAt > since;
  };
  return waitFor(`a current standby on ${second.name}`, check, SLOWLY);
}

/** Runs the commands that `doctor` prints for a finding. Returns them. */
export async function followHint(machine: NetworkMachine, code: string): Promise<string[]> {
  const { hint } = await waitFor(
    code,
    async () => (await machine.api.doctor()).findings.find((one) => one.code === code),
    SLOWLY,
  );
  const commands = [...hint.matchAll(/(?:run|then) flotilla ([^,;(]+)/g)].map(([, one]) =>
    one.trim(),
  );
  for (const command of commands) await machine.ok(...command.split(" "));
  return commands;
}
