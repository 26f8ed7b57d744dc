import type { Client, Consequence, MachineInfo } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { concurrently, shellWord } from "@flotilla/internal";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import { ifUnknown } from "./docker-writers.js";

/** The most machines that one `up` asks, so that its cost does not grow with the cluster. */
const MACHINES_MAX = 10;

/** The volumes that a command is about to create empty. */
export interface NewVolumes {
  readonly names: readonly string[];
  readonly machines: readonly MachineInfo[];
  /** The ID of the machine that runs the command, which is asked first. */
  readonly local: string | undefined;
  /** Their Compose project, if that has no containers here and so can still move from Docker. */
  readonly movable?: string | undefined;
}

/** Returns a consequence for each new volume whose name Docker has on one of the machines. */
export async function dataLeftInDocker(
  api: Client,
  { names: given, machines, local, movable }: NewVolumes,
): Promise<Consequence[]> {
  const names = [...new Set(given)].filter((name) => projectOfBindVolume(name) === undefined);
  if (names.length === 0) return [];

  const asked = machines
    .toSorted((a, b) => Number(b.id === local) - Number(a.id === local))
    .slice(0, MACHINES_MAX);
  const found = new Map<MachineInfo, readonly string[]>();
  await concurrently(asked, async (machine) => {
    found.set(machine, await api.volumes.inDocker({ machine: machine.id, names }).catch(ifUnknown));
  });

  return names.flatMap((volume) => {
    const machine = asked.find((one) => found.get(one)?.includes(volume))?.name;
    if (machine === undefined) return [];
    const message = `volume ${volume} would start empty, although Docker on ${machine} has one of that name`;
    const steps = movable
      ? `docker compose create and flotilla migrate from-docker ${movable} in the project's directory`
      : `${copyCommand(volume, machine)} while no container uses it`;
    const hint = `to take its data over, run on ${machine} ${steps}`;
    return consequence("data-in-docker", volume, message, hint);
  });
}

function copyCommand(volume: string, machine: string): string {
  const directory = `"$(docker volume inspect -f '{{.Mountpoint}}' ${volume})"`;
  const restore = `flotilla volume restore --machine ${shellWord(machine)} ${volume} -`;
  return `tar -C ${directory} -c . | ${restore}`;
}
