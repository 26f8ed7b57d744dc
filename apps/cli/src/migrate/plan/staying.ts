// Names everything of Docker's that no other row of a plan covers, and what the move changes for it.
import type { VolumeMove } from "../data/index.js";
import { nameOf, projectOf } from "../docker/labels.js";
import type { DockerContainer, DockerNetwork, DockerVolume } from "../docker/types.js";
import { isPredefined } from "./groups.js";
import { type Inventory, joins } from "./inventory.js";
import { counted, note, type Row, someOf } from "./rows.js";

/** All that Docker has, and the part of it that moves. */
export interface Holdings {
  readonly inventory: Pick<Inventory, "all" | "projects" | "managers">;
  readonly volumes: readonly DockerVolume[];
  readonly networks: readonly DockerNetwork[];
  /** The projects of earlier moves. */
  readonly moved: readonly string[];
  readonly moving: {
    readonly projects: readonly string[];
    readonly containers: readonly DockerContainer[];
    readonly volumes: readonly Pick<VolumeMove, "dockerName">[];
    /** The names of the networks that Docker loses. */
    readonly networks: readonly string[];
  };
}

/** Returns the rows that complete a plan which has these `rows`. */
export function stayingRows(holdings: Holdings, rows: readonly Row[]): Row[] {
  const { inventory, moved, moving } = holdings;
  const ids = new Set(moving.containers.map(({ Id }) => Id));
  const staying = inventory.all.filter(
    (container) => !ids.has(container.Id) && !moved.includes(ownerOf(container, holdings)),
  );
  const affected = staying
    .filter((container) => !inventory.managers.includes(container))
    .filter((container) => !moving.projects.includes(ownerOf(container, holdings)));
  return [
    ...containerRows(staying, holdings, rows),
    ...volumeRows(holdings),
    ...networkRows(holdings),
    ...affected.flatMap((container) => effectsOn(container, holdings)),
    ...bridgeNotes(affected, holdings),
  ];
}

/** Returns the project of a container, or else its name. */
function ownerOf(container: DockerContainer, { inventory }: Holdings): string {
  const [project] = [...inventory.projects].find(([, own]) => own.includes(container)) ?? [];
  return project ?? projectOf(container) ?? nameOf(container);
}

function containerRows(
  staying: readonly DockerContainer[],
  holdings: Holdings,
  rows: readonly Row[],
): Row[] {
  const covered = rows
    .filter(({ action }) => action === "stay" || action === "stop" || action === "refuse")
    .map(({ subject }) => subject);
  const byOwner = new Map<string, string[]>();
  for (const container of staying) {
    const [owner, name] = [ownerOf(container, holdings), nameOf(container)];
    if (covered.includes(owner) || covered.includes(name)) continue;
    byOwner.getOrInsert(owner, []).push(name);
  }

  const reasonOf = (owner: string): string => {
    if (holdings.moving.projects.includes(owner)) return "its leftover containers stay";
    return holdings.inventory.projects.has(owner)
      ? "it is left out, with its containers"
      : "it has only managers or one-off containers";
  };
  return [...byOwner].map(([owner, names]) => stay(owner, `${reasonOf(owner)}: ${someOf(names)}`));
}

function volumeRows(holdings: Holdings): Row[] {
  const { inventory, volumes, moved, moving } = holdings;
  const ofEarlierMoves = inventory.all.filter((one) => moved.includes(ownerOf(one, holdings)));
  const covered = new Set([
    ...moving.volumes.map(({ dockerName }) => dockerName),
    ...[...moving.containers, ...ofEarlierMoves].flatMap(volumesOf),
  ]);
  const withContainers = new Set(inventory.all.map(projectOf));

  const ofDownProjects = new Map<string, string[]>();
  const others: string[] = [];
  for (const { Name, Labels } of volumes.toSorted((a, b) => a.Name.localeCompare(b.Name))) {
    const project = Labels?.["com.docker.compose.project"];
    if (covered.has(Name) || moved.includes(project ?? "")) continue;
    if (project === undefined || withContainers.has(project)) others.push(Name);
    else ofDownProjects.getOrInsert(project, []).push(Name);
  }

  const rows = [...ofDownProjects].map(([project, names]) =>
    stay(
      project,
      `it is down, and Docker keeps its volumes: ${someOf(names)}`,
      followHint(project),
    ),
  );
  if (others.length === 0) return rows;
  const named = others.filter((name) => !/^[0-9a-f]{64}$/.test(name));
  const anonymous = others.length - named.length;
  const lists = [
    ...(named.length > 0 ? [someOf(named)] : []),
    ...(anonymous > 0 ? [counted(anonymous, "anonymous volume")] : []),
  ];
  return [...rows, stay("volumes", `no moving container uses ${lists.join(", or ")}`)];
}

/** Returns the way to move a project that has no containers, before or after the others. */
function followHint(project: string): string {
  return `to move it, now or later, run docker compose create in its folder, and then flotilla migrate from-docker ${project}`;
}

function networkRows({ networks, moving }: Holdings): Row[] {
  const names = networks
    .map(({ Name }) => Name)
    .filter((name) => !isPredefined(name) && !moving.networks.includes(name));
  if (names.length === 0) return [];
  return [stay("networks", `no moving container is on ${someOf(names.sort())}`)];
}

/** A running container with such a tie keeps the project from moving, so these concern stopped ones. */
function effectsOn(container: DockerContainer, { moving }: Holdings): Row[] {
  const name = nameOf(container);
  const networks = Object.keys(container.NetworkSettings.Networks ?? {});
  const provider = moving.containers.find((other) => joins(container, other));
  const lostNetworks = [
    ...networks.filter((network) => moving.networks.includes(network)),
    ...(provider ? [`of ${nameOf(provider)}`] : []),
  ];
  const copied = volumesOf(container).filter((volume) =>
    moving.volumes.some(({ dockerName }) => dockerName === volume),
  );

  const rows: Row[] = [];
  if (lostNetworks.length > 0) {
    const text = `it cannot start in Docker while Flotilla has the network ${someOf(lostNetworks)}`;
    rows.push(note(name, text));
  }
  if (copied.length > 0)
    rows.push(note(name, `it will see only the data from before the move in ${someOf(copied)}`));
  return rows;
}

/** Each engine has its own default bridge. */
function bridgeNotes(staying: readonly DockerContainer[], { moving }: Holdings): Row[] {
  const onBridge = (containers: readonly DockerContainer[]): string[] =>
    containers
      .filter(({ State, NetworkSettings }) => State.Running && NetworkSettings.Networks?.["bridge"])
      .map(nameOf);
  const [leaving, left] = [onBridge(moving.containers), onBridge(staying)];
  if (leaving.length === 0 || left.length === 0) return [];
  const text = `on the default bridge, ${someOf(leaving)} will no longer be connected with ${someOf(left)}`;
  return [note("all", text, "published ports work from both engines")];
}

function volumesOf({ Mounts }: DockerContainer): string[] {
  return Mounts.flatMap(({ Name }) => Name ?? []);
}

function stay(subject: string, text: string, hint?: string): Row {
  return { action: "stay", subject, text, hint };
}
