import { basename, join } from "node:path";
import { DOCKER_ROOT, waitFor } from "@flotilla/test-support";
import type { Machine } from "../bench/docker/machine.js";
import type { Side } from "../bench/docker/sides.js";
import PREPARE from "./both-engines.sh?raw";

/** dockerd needs the programs of its own tree. Its later mounts still reach the machine. */
const IN_DOCKER_TREE = `for d in /etc /usr; do mount --make-private $d; done
for d in /etc/alternatives /usr; do mount --bind "$0$d" $d; done
exec "$@"`;

/** Starts Docker on a machine that can also run Flotilla. It does not wait for the daemon. */
export async function startDockerd(machine: Machine): Promise<void> {
  await machine.run(["sh", "-c", PREPARE, "sh", DOCKER_ROOT, join(machine.directory, "system")]);
  const cgroup = `docker-${basename(machine.directory)}`;
  machine.otherCgroups.add(cgroup);
  // Some kernels lack this table.
  machine.environment["DOCKER_INSECURE_NO_IPTABLES_RAW"] ??= "1";
  const unshare = ["unshare", "--mount", "--propagation=unchanged"];
  const cgroups = [
    "--exec-opt=native.cgroupdriver=cgroupfs",
    `--cgroup-parent=/flotilla/${cgroup}`,
  ];
  machine.start([...unshare, "sh", "-ec", IN_DOCKER_TREE, DOCKER_ROOT, "dockerd", ...cgroups]);
}

const untilDockerAnswers = (machine: Machine): Promise<string> =>
  waitFor("dockerd", () => machine.run(["docker", "version"]), { intervalMs: 1_000 });

/** Returns the side that runs Docker beside this Flotilla, on one machine. */
export function besideDocker(flotilla: Side): Side {
  return {
    ...flotilla,
    async start(machines) {
      for (const machine of machines) await startDockerd(machine);
      await flotilla.start(machines);
      for (const machine of machines) await untilDockerAnswers(machine);
    },
    async resume(machine) {
      await startDockerd(machine);
      await flotilla.resume(machine);
      await untilDockerAnswers(machine);
    },
    hasDocker: true,
  };
}
