import type { DeploymentPlan, PlannedContainer, ServicePlan } from "@flotilla/client";
import type { UnitDefinition } from "@flotilla/units/internal";
import { digestOfChanges } from "./digest.js";
import type { Gate, Program, Step, Task } from "./program.js";
import type { ProjectUnit } from "./project-reader.js";

/** How long a stop or the cleanup may take, in milliseconds. */
export const STOP_MS = 600_000;

/** Collects the parts of a program. */
export class ProgramBuilder {
  readonly services: ServicePlan[] = [];
  readonly tasks: Task[] = [];
  readonly files: Record<string, UnitDefinition> = {};
  readonly runs: Program["runs"][number][] = [];
  readonly #containers = new Map<string, PlannedContainer>();
  readonly #stopTimeoutMs: number | undefined;

  constructor({ stopTimeoutMs }: { readonly stopTimeoutMs?: number }) {
    this.#stopTimeoutMs = stopTimeoutMs;
  }

  /** The time limit of a task that stops containers. */
  get stopMs(): number {
    return STOP_MS + (this.#stopTimeoutMs ?? 0);
  }

  /** Adds a task, and returns its index. */
  add(task: Task): number {
    return this.tasks.push(task) - 1;
  }

  /** Adds the row of a service whose file stays as it is. */
  describe(service: string, action: ServicePlan["action"], parts: Partial<ServicePlan>): void {
    const empty = { changed: [], instances: [], add: [], start: [], remove: [], replace: [] };
    this.services.push({ service, action, ...empty, ...parts });
  }

  /** Notes the effect on a container, in place of an earlier one. */
  note(
    unit: Pick<ProjectUnit, "name" | "shown" | "shortName" | "service" | "role">,
    action: PlannedContainer["action"],
  ): void {
    // A one-off container reports its progress under its own name.
    const service = unit.role === "one-off" ? unit.shortName : unit.service;
    this.#containers.set(unit.name, {
      name: unit.shortName,
      containerName: unit.shown,
      service,
      unit: unit.name,
      action,
    });
  }

  /** Returns gates that wait for all tasks so far. */
  afterAll(): Gate[] {
    return this.tasks.map((_, task) => ({ task, required: true }));
  }

  /** Returns the step that applies the request's stop timeout to these units, if it has one. */
  stopTimeout(units: readonly ProjectUnit[]): Step[] {
    const timeoutMs = this.#stopTimeoutMs;
    const names = units.filter(({ model }) => model?.container).map(({ name }) => name);
    return timeoutMs === undefined ? [] : [{ type: "stop-timeout", units: names, timeoutMs }];
  }

  /** Adds the last task, which runs only if all others have succeeded. */
  cleanUp(volumes: readonly string[] = [], keys = false): void {
    const steps: Step[] = [{ type: "clean-up", volumes, keys }];
    this.add({ service: "", action: "remove", deadlineMs: STOP_MS, after: this.afterAll(), steps });
  }

  /** Returns the program. By default it is settled if it has no tasks. */
  build({
    volumes = [],
    restores,
    settled = this.tasks.length === 0,
    ...more
  }: Partial<Pick<DeploymentPlan, "warnings" | "reaches" | "undone">> & {
    volumes?: readonly string[];
    restores?: number | undefined;
    settled?: boolean;
  }): Program {
    const { services, tasks, files, runs } = this;
    const containers = [...this.#containers.values()];
    const changes = { services, containers, volumes, ...(restores && { restores }) };
    const digest = digestOfChanges(changes);
    return { plan: { digest, ...changes, settled, warnings: [], ...more }, tasks, files, runs };
  }
}
