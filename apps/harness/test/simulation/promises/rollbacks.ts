// Promise 4, for the revision that a rollback chooses: the manual's rules 1 and 2, by what containers did.
// versions.ts checks rule 3, and the promises on rows and routes check rule 5.
import type { Command } from "../command.js";
import type { World } from "../world.js";

const GRACE_MS = 20_000;

/** What is certain about a project's last deployments. Each release is a description of its servers. */
interface Known {
  readonly current: string;
  /** The release before that, which differs from it. */
  readonly previous?: string;
  readonly hasFailed: boolean;
}

/** Predicts the result of each plain rollback, and of each atomic `up` that fails. */
export class RollbackModel {
  readonly #world: World;
  readonly #servers: (project: string) => string;
  readonly #known = new Map<string, Known>();

  constructor(world: World, servers: (project: string) => string) {
    this.#world = world;
    this.#servers = servers;
  }

  /** Returns what is known, and forgets it. Only a command whose effect is certain restores it. */
  take(project: string): Known | undefined {
    const known = this.#known.get(project);
    this.#known.delete(project);
    return known;
  }

  /** An `up` that has changed no server may have changed a job or a route, or nothing at all. */
  noteRelease(project: string, before: Known | undefined): void {
    const current = this.#servers(project);
    const isNew = current !== before?.current;
    if (isNew || !before.hasFailed)
      this.#known.set(project, {
        current,
        previous: isNew ? before?.current : undefined,
        hasFailed: false,
      });
  }

  async noteFailure(command: Command, before: Known | undefined): Promise<void> {
    if (before === undefined) return;
    this.#known.set(command.project, { ...before, hasFailed: true });
    if (!/^Project \S+ runs revision \d+ again\./m.test(command.output)) return;
    await this.#expect(command, before.current, "4/an atomic up left a change");
  }

  async checkRollback(command: Command, before: Known | undefined): Promise<void> {
    if (before === undefined || command.operands.length > 0 || command.has("--data")) return;
    const { current, previous, hasFailed } = before;
    const expected = hasFailed ? current : previous;
    if (expected === undefined) return;

    const kind = hasFailed
      ? "4/rollback after a failure missed the last release"
      : "4/rollback skipped the previous version";
    if (!(await this.#expect(command, expected, kind))) return;
    // A second rollback undoes the first.
    this.#known.set(command.project, {
      current: expected,
      previous: hasFailed ? previous : current,
      hasFailed: false,
    });
  }

  async #expect({ project }: Command, expected: string, kind: string): Promise<boolean> {
    const world = this.#world;
    if (await world.clock.until(() => this.#servers(project) === expected, GRACE_MS)) return true;
    world.report(kind, `${this.#servers(project)} runs, not ${expected}`);
    return false;
  }
}
