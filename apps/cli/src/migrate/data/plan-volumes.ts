import { join } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { isWithin } from "@flotilla/internal";
import { composeLabel, nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerVolume } from "../docker/types.js";
import type { Direction, Pair, Remark, Sides } from "../sides.js";
import { copyInEffect } from "./places.js";
import { diskUsage } from "./space.js";
import { declaredVolumes, labelledVolumes, mountedVolumes, type VolumeUse } from "./volume-uses.js";

/** A volume whose data moves. */
export interface VolumeMove extends VolumeUse {
  readonly bytes: number;
  /** Docker's volume binds this directory, so Flotilla's links to it and nothing is copied. */
  readonly link?: string;
}

/** The size of one of a project's volumes in Flotilla. */
export type MeasuredVolume = Pick<VolumeMove, "project" | "name" | "bytes">;

type Refusal = Pick<Remark, "message" | "hint">;

/** The source of a volume's data, or the reason why it cannot move. Undefined if it has none to move. */
type Source = { readonly directory: string } | { readonly link: string } | Refusal | undefined;

/**
 * Decides which volumes move, and measures them. It changes nothing. `arrived` names the volumes of earlier
 * moves from Docker, whose copies there are outdated.
 */
export async function planVolumes(
  sides: Sides,
  direction: Direction,
  pairs: readonly Pair[],
  projects: readonly Pick<Project, "name" | "volumes">[],
  arrived: readonly string[] = [],
): Promise<{ volumes: VolumeMove[]; remarks: Remark[] }> {
  const mounted = pairs
    .flatMap(mountedVolumes)
    .filter((use) => direction === "from-docker" || !isOutdated(use));
  const moving = new Set([
    ...pairs.map(({ project }) => project),
    ...projects.map(({ name }) => name),
  ]);
  const dockerVolumes = await sides.docker.volumes();
  const labelled = [...moving].flatMap((project) => labelledVolumes(project, dockerVolumes));
  const uses = [...mounted, ...projects.flatMap(declaredVolumes), ...labelled];
  const copies = await sides.api.volumes.list();
  const containers = await sides.docker.containers();
  const volumes: VolumeMove[] = [];
  const remarks = direction === "from-docker" ? await bindsOfVolumes(sides, pairs) : [];

  for (const use of uses) {
    if (volumes.some(({ name }) => name === use.name)) continue;
    if (arrived.includes(use.name) && copyInEffect(copies, use.name, sides.machine)) {
      remarks.push(arrivedRemark(use));
      continue;
    }
    const inDocker = await sides.docker.volume(use.dockerName);
    const source =
      direction === "from-docker"
        ? sourceInDocker(inDocker)
        : await sourceInFlotilla(sides, copyInEffect(copies, use.name, sides.machine), inDocker);
    if (source === undefined) continue;

    const refuse = (refusal: Refusal) =>
      remarks.push({ project: use.project, ...refusal, refuses: true });
    if ("message" in source) refuse(source);
    else if ("link" in source) {
      volumes.push({ ...use, ...source, bytes: 0 });
      remarks.push(...linkRemarks(use, inDocker));
    } else {
      const refusal =
        splitVolume(use, uses) ??
        (await otherUsers(sides, use, copies, moving)) ??
        writerByPath(use, source.directory, containers);
      if (refusal) refuse(refusal);
      else volumes.push({ ...use, bytes: await diskUsage(source.directory) });
    }
  }
  if (direction === "from-docker") {
    const replacing = volumes.filter(
      ({ name, link }) => !link && copyInEffect(copies, name, sides.machine),
    );
    remarks.push(...replacing.map(replacementRemark));
  }
  const distinct = new Map(
    remarks.map((remark) => [`${remark.project} ${remark.message}`, remark]),
  );
  return { volumes, remarks: [...distinct.values()] };
}

/**
 * Measures the anonymous volumes of these units of a project. It is for units that have no container in
 * Docker yet, and so no volume there for {@link planVolumes} to find.
 */
export async function measureAnonymousVolumes(
  sides: Sides,
  project: string,
  units: readonly string[],
): Promise<{ volumes: MeasuredVolume[]; remarks: Remark[] }> {
  const copies = await sides.api.volumes.list();
  const owned = copies.filter(
    (copy) => copy.anonymous && copy.units.some((unit) => units.includes(unit)),
  );
  const volumes: MeasuredVolume[] = [];
  const remarks: Remark[] = [];
  for (const name of new Set(owned.map((copy) => copy.name))) {
    const copy = copyInEffect(copies, name, sides.machine);
    const source = await sourceInFlotilla(sides, copy, undefined);
    if (source === undefined) continue;

    if ("message" in source) remarks.push({ project, ...source, refuses: true });
    if ("directory" in source)
      volumes.push({ project, name, bytes: await diskUsage(source.directory) });
  }
  return { volumes, remarks };
}

/** Tells whether a service has got another volume since its container in Docker was created. */
function isOutdated({ name, dockerName, owner }: VolumeUse): boolean {
  return owner ? !/^[0-9a-f]{64}$/.test(dockerName) : name !== dockerName;
}

function sourceInDocker(volume: DockerVolume | undefined): Source {
  if (volume === undefined) return undefined;
  const { Name, Driver, Mountpoint, Options } = volume;
  if (Driver !== "local") {
    return {
      message: `volume ${Name} needs Docker's plugin ${Driver}`,
      hint: "mount its storage on the server, and bind that path in the Compose file",
    };
  }

  const { device, type, o: flags = "" } = Options ?? {};
  if (!device) return { directory: Mountpoint };
  if (/(?:^|,)r?bind(?:,|$)/.test(flags)) return { link: device };
  return {
    message: `volume ${Name} is a ${type} mount that the Compose file does not describe`,
    hint: `write the options of docker volume inspect ${Name} as its driver_opts`,
  };
}

async function sourceInFlotilla(
  { api, machine }: Sides,
  copy: VolumeInfo | undefined,
  target: DockerVolume | undefined,
): Promise<Source> {
  if (copy === undefined) return undefined;
  const { name, id, machineName, path } = copy;
  if (copy.machineRemoved) {
    // Its container starts with an empty one in Flotilla too. A backup leaves out those without files.
    if (copy.anonymous) return undefined;
    return {
      message: `volume ${name} is on the removed machine ${machineName}`,
      hint: `run flotilla backup restore ${name}, or give it up with flotilla volume rm`,
    };
  }
  if (copy.machine !== machine) {
    return {
      message: `volume ${name} is on ${machineName}`,
      hint: `run flotilla volume move ${name} ${machine}`,
    };
  }

  const place = sourceInDocker(target);
  if (place === undefined || "directory" in place) {
    const { volumes } = await api.volumes.importDirectory(machine);
    return { directory: join(volumes, name, id) };
  }
  if ("link" in place && place.link === path) return undefined;
  return {
    message: `Docker's volume ${name} has other storage than Flotilla's`,
    hint: `save its data, and run docker volume rm ${name}`,
  };
}

/** Refuses a volume that containers share on one side and not on the other. */
function splitVolume(use: VolumeUse, uses: readonly VolumeUse[]): Refusal | undefined {
  const isSplit = uses.some(
    ({ name, dockerName }) => (name === use.name) !== (dockerName === use.dockerName),
  );
  if (!isSplit) return undefined;
  return {
    message: `containers would share Docker's volume ${use.dockerName} differently in Flotilla`,
    hint: "declare it as an external volume with that name, and mount it in each service that uses it",
  };
}

/** Refuses a volume that a container uses which does not move. The two would have different data. */
async function otherUsers(
  { api, docker }: Sides,
  { name, dockerName }: VolumeUse,
  copies: readonly VolumeInfo[],
  moving: ReadonlySet<string | undefined>,
): Promise<Refusal | undefined> {
  const containers = (await docker.containers({ volume: [dockerName] })).filter(
    (container) => container.State.Running && !moving.has(composeLabel(container, "project")),
  );
  const users = containers.map(nameOf);
  for (const user of copies.find((copy) => copy.name === name)?.units ?? []) {
    const unit = await api.findUnit(user);
    const project = unit?.compose?.project;
    // A project that is stopped, or runs on a schedule, needs its data too.
    const isUser = project !== undefined || unit?.states.some(({ mainPid }) => mainPid > 0);
    const moves = unit?.folder === undefined && moving.has(project);
    if (isUser && !moves) users.push(user);
  }
  if (users.length === 0) return undefined;
  return {
    message: `volume ${dockerName} is also used by ${users.join(", ")}, which would not move`,
    hint: "move them together, or remove that container",
  };
}

/** Refuses a volume that a container writes to through a bind mount, which would keep the old directory. */
function writerByPath(
  { dockerName }: VolumeUse,
  directory: string,
  containers: readonly DockerContainer[],
): Refusal | undefined {
  const writer = containers.find(({ Mounts }) =>
    Mounts.some(({ Type, Source, RW }) => Type === "bind" && RW && isWithin(Source, directory)),
  );
  if (writer === undefined) return undefined;
  return {
    message: `${nameOf(writer)} writes to volume ${dockerName} by its path, which would not move`,
    hint: "mount the volume by name instead",
  };
}

/** Names the mount options, such as `ro`, that a link does not have. */
function linkRemarks({ project, name }: VolumeUse, volume: DockerVolume | undefined): Remark[] {
  const flags = volume?.Options?.["o"]?.split(",") ?? [];
  const lost = flags.filter((flag) => !/^(?:r?bind|rw|defaults)$/.test(flag));
  if (lost.length === 0) return [];
  const message = `volume ${name} keeps its directory, but loses the options ${lost.join(",")}`;
  const hint = `write the options of docker volume inspect ${name} as its driver_opts`;
  return [{ project, message, hint, refuses: false }];
}

function arrivedRemark({ project, name }: VolumeUse): Remark {
  return {
    project,
    message: `volume ${name} has moved already, so it gets Flotilla's data`,
    hint: "what Docker's containers have written to it since stays in Docker",
    refuses: false,
  };
}

function replacementRemark({ project, name }: VolumeUse): Remark {
  return {
    project,
    message: `Docker's data replaces that of Flotilla's volume ${name}`,
    hint: "the replaced data is kept, and flotilla volume ls lists it",
    refuses: false,
  };
}

/** Warns of containers that reach volumes through Docker's directory, as backup programs do. */
async function bindsOfVolumes({ docker }: Sides, pairs: readonly Pair[]): Promise<Remark[]> {
  const root = join((await docker.info()).DockerRootDir, "volumes/");
  return pairs.flatMap(({ project, service, container }) =>
    container.Mounts.filter(
      ({ Type, Source }) => Type === "bind" && `${Source}/`.startsWith(root),
    ).map(({ Source }) => ({
      project,
      message: `${service} mounts ${Source}, which keeps the data from before the move`,
      hint: "mount the volumes by name instead",
      refuses: false,
    })),
  );
}
