// A scenario is plain data, so that it can be shrunk, saved and run again.
import type { Folder } from "./folder.js";
import type { Project, Release, Service } from "./project.js";

export type Step =
  /**
   * Runs `flotilla` in a project's directory. With `nextAfter`, the next step begins after so many seconds,
   * while the command may still run. A word such as `@checkpoint:0` is looked up first: see `references.ts`.
   * In a situation, `succeeds` is the result that the test expects.
   */
  | { type: "command"; directory: string; line: string; nextAfter?: number; succeeds?: boolean }
  /** Runs a command that the last one has printed. */
  | { type: "hint"; choice: number; succeeds?: boolean }
  /** Repeats the last command with the consequences that it has refused. */
  | { type: "accept"; succeeds?: boolean }
  | { type: "edit"; directory: string; service: string; change: Partial<Service> }
  | { type: "edit-source"; directory: string; release: Release }
  /** Replaces the files of the folder of units. */
  | { type: "write-folder"; folder: Folder }
  /** Moves a service's tag in the registry. */
  | { type: "publish"; service: string; release: Release }
  /** `machine` is a name or a reference, or `all`. The services must serve `withinSeconds` of the boot. */
  | { type: "reboot"; machine: string; seconds: number; withinSeconds?: number }
  | { type: "power-off"; machine: string }
  | { type: "power-on" }
  /**
   * Machines lose power, the network or only the store's answers (`stall`), and then return. `moves` has the
   * earliest and the latest second at which each plain unit must start again. No other one may.
   */
  | {
      type: "outage";
      kind: "power" | "partition" | "stall";
      machines: readonly string[];
      seconds: number;
      moves?: Readonly<Record<string, readonly number[]>>;
    }
  | { type: "restart-leader" }
  | { type: "fill-disk"; machine: string; freeMiB: number }
  | { type: "free-disks" }
  /** Damages the records of each kind in turn, or of the given kinds. See `damage.ts`. */
  | { type: "damage-records"; kinds?: readonly string[] }
  | { type: "wait"; seconds: number }
  /** Hours pass at once. Unless all machines are suspended meanwhile, only the date changes. */
  | { type: "skip"; hours: number; suspends: boolean };

export interface Scenario {
  /** Decides latencies and IDs. */
  readonly seed: number;
  readonly machines: number;
  /** The CLI runs on the first machine, and so uses bind mounts in place. */
  readonly isLocal: boolean;
  /** How far clocks are ahead, by `laptop`, `m1` and so on. By default, the seed decides. */
  readonly clockOffsetsMs?: Readonly<Record<string, number>>;
  /** By directory, which is also the project's name. */
  readonly projects: Readonly<Record<string, Project>>;
  /** Unit files in the directory `units`, by name. */
  readonly units?: Readonly<Record<string, string>>;
  /** Its steps never keep a scheduled job from running, so each elapse must have a run. */
  readonly keepsSchedules?: boolean;
  readonly steps: readonly Step[];
}

/** The name of a project's copy. Its commands run in the project's directory. */
export const copyOf = (project: string) => `${project}-try`;
export const isCopy = (project: string) => project.endsWith("-try");
