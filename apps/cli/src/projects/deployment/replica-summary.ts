import type { ContainerProgress, DeploymentInfo } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";

/** Something that has happened to one container. */
export interface ReplicaEvent {
  readonly container: ContainerProgress;
  /** The words that follow a count, such as `running`. */
  readonly what: string;
}

interface Line {
  readonly text: string;
  readonly event?: ReplicaEvent;
}

/** The containers of one service to which the same has happened. */
interface Tally {
  readonly service: string;
  readonly what: string;
  readonly containers: Set<string>;
  /** How many of them the lines so far account for. */
  reported: number;
}

const REPLICAS_MAX = 10;
/** A count is printed again when it has grown by this share of the service. */
const STEP = 0.2;
/** So many containers with the same problem get lines of their own, which name the machine and the cause. */
const EXAMPLES = 3;
const EXPECTED = new Set(["running", "healthy", "completed", "restarted", "removed"]);
/** The steps towards those results. They are not counted. */
const INTERMEDIATE = new Set(["starting", "stopping", "stopped"]);

/** Tells whether a status is only a step towards a result. */
export function isIntermediate(status: string): boolean {
  return INTERMEDIATE.has(status);
}

/** Tells whether a service has too many containers to print a line for each. */
export function isLarge(replicas: number): boolean {
  return replicas > REPLICAS_MAX;
}

/** Replaces the lines about the containers of large services with counts: `web: 60 of 150 running`. */
export class ReplicaSummary {
  /** The most containers that each service has had during the deployment. */
  readonly #sizes = new Map<string, number>();
  readonly #tallies = new Map<string, Tally>();

  /** Notes the sizes of the services. */
  countReplicas(containers: readonly ContainerProgress[]): void {
    const counts = new Map<string, number>();
    for (const { service } of containers) counts.set(service, (counts.get(service) ?? 0) + 1);
    for (const [service, count] of counts) {
      this.#sizes.set(service, Math.max(count, this.#sizeOf(service)));
    }
  }

  /** Returns the lines that remain, followed by the counts that are due. */
  condense(lines: readonly Line[], info: DeploymentInfo): Line[] {
    this.countReplicas(info.containers);
    const remaining = lines.filter(({ event }) => event === undefined || this.#record(event));
    const counts = [...this.#tallies.values()].flatMap((tally) => this.#countLine(tally, info));
    return [...remaining, ...counts];
  }

  /** Counts an event, and returns whether it still needs its own line. */
  #record({ container, what }: ReplicaEvent): boolean {
    const { service, unit, machine, detail } = container;
    if (!isLarge(this.#sizeOf(service))) return true;
    if (INTERMEDIATE.has(what) && detail === undefined) return false;

    const key = `${service} ${what}`;
    const tally = this.#tallies.get(key) ?? { service, what, containers: new Set(), reported: 0 };
    this.#tallies.set(key, tally);
    // A global service has the same unit on each machine.
    const id = unit.includes("@") ? unit : `${unit} ${machine}`;
    tally.containers.add(id);

    if (EXPECTED.has(what)) return false;
    const position = [...tally.containers].indexOf(id);
    // One container shows how far a slow step has come, such as a pull.
    if (INTERMEDIATE.has(what)) return position === 0;
    if (position >= EXAMPLES) return false;
    tally.reported = Math.max(tally.reported, position + 1);
    return true;
  }

  #countLine(tally: Tally, info: DeploymentInfo): Line[] {
    const { service, what, containers, reported } = tally;
    if (INTERMEDIATE.has(what) || containers.size === reported) return [];

    const size = Math.max(this.#sizeOf(service), containers.size);
    const state = info.services.find((progress) => progress.service === service)?.state;
    const isOver = !isActiveDeployment(info) || isOneOf(state, ["done", "failed", "reverted"]);
    if (!isOver && containers.size < Math.min(size, reported + size * STEP)) return [];

    tally.reported = containers.size;
    return [{ text: `${service}: ${countText(tally, info)}` }];
  }

  #sizeOf(service: string): number {
    return this.#sizes.get(service) ?? 0;
  }
}

/** If other containers have had the status all along, as in an update, "3 of 20" would suggest an outage. */
function countText({ service, what, containers }: Tally, info: DeploymentInfo): string {
  const all = info.containers.filter((container) => container.service === service);
  const current = all.filter(({ status }) => status === what).length;
  if (current > containers.size) return `${containers.size} newly ${what}`;
  if (current === containers.size) return `${current} of ${all.length} ${what}`;
  return `${containers.size} ${what}`;
}
