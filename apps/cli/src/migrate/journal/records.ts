// The journal's content. Later releases read it, so its fields keep their names.
import type { PostDockerSocketGrant } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { Remembered } from "@flotilla/deploy/internal";
import type { Footprint } from "@flotilla/internal/docker-guard";
import type { VolumeMove } from "../data/index.js";
import type { DockerContainer, RestartPolicy } from "../docker/types.js";
import type { MovedImage } from "../images/index.js";
import type { Identities } from "../plan/identities.js";
import type { SavedNetwork } from "../plan/networks.js";
import type { Baseline } from "../verify/index.js";

export const JOURNAL_VERSION = 1;

/** The steps of each direction, in order. Those up to `record` run while the old side serves. */
export const STEPS = {
  "from-docker": [
    "images",
    "copy",
    "record",
    "stop-docker",
    "copy-changes",
    "networks",
    "create",
    "start",
    "verify",
  ],
  "to-docker": [
    "images",
    "copy",
    "record",
    "stop-flotilla",
    "networks",
    "create",
    "copy-changes",
    "remove",
    "start",
    "verify",
  ],
} as const;

export type ArrivalStep = (typeof STEPS)["from-docker"][number];
export type DepartureStep = (typeof STEPS)["to-docker"][number];

/** The options of `compose` that load a project. Paths are absolute. */
export interface ProjectOptions {
  readonly name: string;
  readonly directory: string;
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
}

/** A container of Docker, and whether it is to run once its project is back. */
export interface SavedContainer {
  readonly id: string;
  readonly wasRunning: boolean;
}

/** A project that has moved from Docker, or is about to. */
export interface MovedProject {
  readonly name: string;
  readonly remembered: Remembered;
  readonly profiles: readonly string[];
  /** The Compose file that describes its containers. Only the move deploys it, instead of the user's. */
  readonly asRun?: {
    readonly file: string;
    readonly envFile: string;
    /** Present if the user's files agreed with it: their digests, by path. */
    readonly unlessUnchanged?: Readonly<Record<string, string>>;
  };
  /** The number of containers, for each service that has any. */
  readonly replicas: Readonly<Record<string, number>>;
  /** Its containers in Docker, as they were before the move. */
  containers: readonly SavedContainer[];
  /** Present if it is a container of `docker run`. */
  adopted?: {
    readonly id: string;
    readonly name: string;
    /** Present if it had `--rm`: the temporary name of the container that replaces it. */
    readonly twinName?: string;
    /** The move has begun to stop the container with `--rm`. */
    readonly isStopping?: boolean;
  };
  /** Release 0.6.0 recorded none. The daemon reads it too. */
  footprint?: Footprint;
  /** The units to start. */
  readonly running: readonly string[];
  /** The units of the jobs that have done their work. */
  readonly completed: readonly string[];
  /** The volumes that its files declare, also those of inactive profiles. */
  readonly volumes: Project["volumes"];
  readonly definedNetworks: readonly string[];
  readonly externalNetworks: readonly string[];
  /** The names and addresses that its containers keep. Release 0.6.0 kept none. */
  identities?: Identities;
  /** Some of its services use Docker's socket, and get Flotilla's. */
  readonly usesSocket: boolean;
  /** The rights on the socket that the move adds. */
  readonly grants: readonly PostDockerSocketGrant[];
  images: readonly MovedImage[];
  /** A digest of its units after the move. While it is the same, Docker's containers are current. */
  signature?: string;
  /** The hash of each unit after the move. */
  unitHashes?: Readonly<Record<string, string>>;
}

/** A project on its way back to Docker. */
export interface LeavingProject {
  readonly name: string;
  /** The units that ran before the move. */
  readonly running: readonly string[];
  readonly networks: readonly string[];
  /** The volumes that its files declare, also those of inactive profiles. */
  readonly volumes: Project["volumes"];
  /** Present if Docker needs new containers. */
  readonly recreation?: {
    readonly options: ProjectOptions;
    /** The variables that its files use and do not set. */
    readonly environment: Readonly<Record<string, string>>;
    readonly replicas: Readonly<Record<string, number>>;
  };
  images: readonly MovedImage[];
  /** Docker's containers that take over. They get their restart policies back. */
  containers: readonly SavedContainer[];
}

interface MoveBase {
  /** Names one copy of the data. It changes if the old side has run since that copy began. */
  id: string;
  volumes: readonly VolumeMove[];
  baseline?: Baseline;
  /** The places of the data that the move has replaced. */
  kept: readonly string[];
}

/** A move from Docker that is in progress. */
export interface Arrival extends MoveBase {
  readonly direction: "from-docker";
  step: ArrivalStep;
  readonly projects: readonly MovedProject[];
  readonly networks: readonly SavedNetwork[];
  /** The managers and updaters to stop, besides those of the moving projects. */
  readonly managers: readonly SavedContainer[];
  /** The IDs of Docker's networks that only have the names of moved ones. They go after the switch. */
  readonly standIns?: readonly string[];
  /** Other services rely on the socket's setting `auto`, so the move must restore it. */
  readonly keepsSocketSetting: boolean;
  /** It may have created networks or containers. A resumed move repeats the steps before that. */
  hasCreated: boolean;
  /** The last start of each stopped container, by its ID. */
  lastStarts?: Readonly<Record<string, string>>;
  /** The time, in ISO format, since which no other container may have run in a project's footprint. */
  exclusiveSince?: string;
}

/** A move to Docker that is in progress. */
export interface Departure extends MoveBase {
  readonly direction: "to-docker";
  step: DepartureStep;
  readonly projects: readonly LeavingProject[];
  /** The IDs of the deployments that had started containers before the stop. */
  knownStarts?: readonly string[];
  /** Present if it undoes an unfinished move from Docker. */
  readonly undoes?: {
    hasCreated: boolean;
    /** The managers that ran until that move stopped them. */
    readonly managers?: readonly SavedContainer[];
    /** The lines of its error, unless the user has asked to undo it. */
    readonly failure?: readonly string[];
  };
}

export type Move = Arrival | Departure;

/** Everything that the way back needs, and the move in progress. */
export interface JournalState {
  readonly version: number;
  projects: readonly MovedProject[];
  /** The networks that Docker lacks because of a move. */
  networks: readonly SavedNetwork[];
  /** The stopped managers. They start again with the last project. */
  managers: readonly SavedContainer[];
  /** The restart policies that are turned off, by container ID. */
  readonly policies: Record<string, RestartPolicy>;
  /** Present if a move has changed the socket's setting from `auto`: the units that followed it then. */
  automaticSocketUsers?: readonly string[] | undefined;
  move?: Move | undefined;
}

export function savedContainer({ Id, State }: DockerContainer): SavedContainer {
  return { id: Id, wasRunning: State.Running };
}

/** Returns the saved networks that go back to Docker with these projects. */
export function networksOf(
  { networks }: JournalState,
  projects: readonly LeavingProject[],
): SavedNetwork[] {
  const names = projects.flatMap((project) => project.networks);
  return networks.filter(({ network }) => names.includes(network.Name));
}

/** Returns a value for a move's `id`. Replaced data is kept under that name. */
export function newMoveId(): string {
  return new Date().toISOString().replace(/[:.]/g, "-");
}

/** Tells whether a move has begun a step, or a later one. */
export function hasReached<M extends Pick<Move, "direction" | "step">>(
  move: M,
  step: M["step"],
): boolean {
  const steps: readonly string[] = STEPS[move.direction];
  return steps.indexOf(move.step) >= steps.indexOf(step);
}

/** Tells whether a move may have stopped the old side. An earlier one can simply be planned again. */
export function isSwitching(move: Move): boolean {
  return hasReached(move, move.direction === "from-docker" ? "stop-docker" : "stop-flotilla");
}
