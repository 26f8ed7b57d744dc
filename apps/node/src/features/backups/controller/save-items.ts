import { NodeError } from "../../../errors.js";
import { blockersOf, watchInterruption } from "../../../state/data/claims.js";
import { CLAIM_WAIT_MS } from "../../../state/data/overlap.js";
import { waitUntil } from "../../volumes/index.js";
import { resourcesOfItems } from "../claims.js";
import { errorText } from "../context.js";
import { requireTrusted } from "../exposed-machines.js";
import { mayStop, queuesOf } from "../groups.js";
import { type Item, listItems } from "../items.js";
import { type Drafts, type ItemOutcome, RESUMED, type SaveTask } from "../machine/save-task.js";
import { requireCapable } from "../machine/tasks.js";
import type { BackupTags } from "../restic/snapshots.js";
import type { Director } from "./director.js";
import type { Claim, Operation } from "./operations.js";
import { Slots } from "./slots.js";
import { type Obstacle, obstacleToFreeze, obstacleToStop } from "./stop-obstacles.js";

/** The items of one backup. */
export interface SaveRequest {
  readonly tags: BackupTags;
  readonly items: readonly Item[];
  /** The previous snapshots, by the items' keys. */
  readonly parents: ReadonlyMap<string, string>;
  /** The keys of the items whose files must all be read. */
  readonly rereads?: readonly string[];
}

/** The result of one attempt at a group. */
type Attempt =
  | { readonly type: "saved"; readonly outcomes: readonly ItemOutcome[] }
  /** Another operation was in the way of this claim. */
  | { readonly type: "blocked"; readonly claim: Claim["operation"] }
  | { readonly type: "interrupted"; readonly error: unknown };

/** The time that the groups of one queue have spent waiting. */
interface Budget {
  waitedMs: number;
}

/** Machines that save at the same time. */
const CONCURRENCY = 4;
/** Attempts at a group that other operations overtake. */
const ATTEMPTS = 10;
/** A freeze harms no job, so it proceeds once its queue has waited this long. */
const FREEZE_WAIT_MS = 10 * 60_000;

/**
 * Has the machines save items, and returns an outcome for each. A group of items begins when no other
 * operation has its data, and keeps deployments waiting only while its writers are stopped. Groups that wait
 * delay no other application. Rejects only if the operation is aborted.
 */
export async function saveItems(
  director: Director,
  request: SaveRequest,
  operation: Operation,
): Promise<ItemOutcome[]> {
  const saver = new GroupSaver(director, request, operation);
  const queues = queuesOf(request.items).map(async (groups) => {
    const budget = { waitedMs: 0 };
    const outcomes: ItemOutcome[] = [];
    for (const group of groups) outcomes.push(...(await saver.save(group, budget)));
    return outcomes;
  });
  const outcomes = (await Promise.all(queues)).flat();
  operation.signal.throwIfAborted();
  return outcomes;
}

class GroupSaver {
  readonly #director: Director;
  readonly #request: SaveRequest;
  readonly #operation: Operation;
  readonly #slots = new Slots(CONCURRENCY);

  constructor(director: Director, request: SaveRequest, operation: Operation) {
    this.#director = director;
    this.#request = request;
    this.#operation = operation;
  }

  /** Never rejects. */
  async save(group: readonly Item[], budget: Budget): Promise<ItemOutcome[]> {
    let error = "its machine reported nothing";
    const reported = await this.#saveWhenFree(group, budget).catch((cause: unknown) => {
      error = errorText(cause);
      return [];
    });
    return group.map(({ key }) => reported.find((one) => one.key === key) ?? { key, error });
  }

  async #saveWhenFree(planned: readonly Item[], budget: Budget): Promise<readonly ItemOutcome[]> {
    let awaited: Claim["operation"] = "backup";
    let error: unknown = new NodeError("failed", "other operations kept using its data");
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      await this.#untilFree(planned, awaited, budget);
      const group = this.#refreshed(planned);
      requireTrusted(this.#director.view, group[0]!.machine);
      requireCapable(this.#director, group[0]!.machine);
      using _slot = await this.#slots.take(group[0]!.machine);
      const result = await this.#attempt(group);
      if (result.type === "saved") return result.outcomes;
      if (result.type === "blocked") awaited = result.claim;
      else error = result.error;
    }
    throw error;
  }

  /** A move or a restore may have given the items other volume copies. */
  #refreshed(group: readonly Item[]): readonly Item[] {
    const present = new Map(listItems(this.#director).map((item) => [item.key, item]));
    const items = group.map((item) => {
      const now = present.get(item.key);
      return now === undefined || now.method === "none" ? item : now;
    });
    return items.every(({ machine }) => machine === items[0]!.machine) ? items : group;
  }

  async #attempt(items: readonly Item[]): Promise<Attempt> {
    const { view, runTask } = this.#director;
    const operation = this.#operation;
    const { key: name, machine } = items[0]!;
    const resources = resourcesOfItems(items);
    const claim = (type: Claim["operation"]): Promise<boolean> =>
      operation.claim(name, { operation: type, resources }, machine);
    if (!(await claim("backup"))) return { type: "blocked", claim: "backup" };
    using interruption = watchInterruption(view, {
      operation: "backup",
      holder: operation.holder,
      resources,
    });
    const job = { ...operation, signal: AbortSignal.any([operation.signal, interruption.signal]) };
    try {
      const rereads = items
        .map(({ key }) => key)
        .filter((key) => this.#request.rereads?.includes(key));
      const parents = items.flatMap(({ key }) => {
        const parent = this.#request.parents.get(key);
        return parent === undefined || rereads.includes(key) ? [] : [[key, parent] as const];
      });
      const task: SaveTask = {
        tags: this.#request.tags,
        items,
        parents: Object.fromEntries(parents),
        rereads,
        hadFiles: items.flatMap(({ key }) => {
          const last = view.records.backupResult.get(key)?.value.last;
          // A result that was taken from the repository has no size.
          return last === undefined || last.bytes === 0 ? [] : key;
        }),
      };
      const drafts: Drafts | undefined = items.some(mayStop)
        ? await runTask(machine, "draft", task, job)
        : undefined;
      if (drafts?.stops) {
        const isFree =
          obstacleToStop(this.#director, items) === undefined && (await claim("backup-stop"));
        if (!isFree) return { type: "blocked", claim: "backup-stop" };
      }
      const report: Operation["report"] = async (event) => {
        if ((event.type as string) !== RESUMED) return operation.report(event);
        // If this fails, the claim merely lasts until the group is saved.
        await claim("backup").catch(() => undefined);
      };
      const outcomes = await runTask(
        machine,
        "save",
        { ...task, ...(drafts && { drafts }) },
        { ...job, report },
      );
      interruption.signal.throwIfAborted();
      return { type: "saved", outcomes };
    } catch (error) {
      if (!interruption.signal.aborted) throw error;
      return { type: "interrupted", error: interruption.signal.reason };
    } finally {
      await operation.release(name);
    }
  }

  async #untilFree(
    items: readonly Item[],
    claim: Claim["operation"],
    budget: Budget,
  ): Promise<void> {
    const { view, now } = this.#director;
    const { signal, holder, report } = this.#operation;
    const intent = { operation: claim, holder, resources: resourcesOfItems(items) };
    const began = now();
    let shown: string | undefined;
    try {
      await waitUntil(view, signal, () => {
        const waitedMs = budget.waitedMs + now() - began;
        const obstacle: Obstacle | undefined =
          blockersOf(view, intent)[0] ??
          (claim === "backup-stop" ? obstacleToStop(this.#director, items) : undefined) ??
          (waitedMs < FREEZE_WAIT_MS ? obstacleToFreeze(this.#director, items) : undefined);
        if (obstacle === undefined) return true;
        const { what, hint } = obstacle;
        if (waitedMs >= CLAIM_WAIT_MS) {
          throw new NodeError("failed", `it waited ${CLAIM_WAIT_MS / 60_000} minutes for ${what}`, {
            hint,
          });
        }
        if (what !== shown)
          void report({ type: "status", text: `${items[0]!.name}: waiting for ${what}` });
        shown = what;
        return false;
      });
    } finally {
      budget.waitedMs += now() - began;
    }
  }
}
