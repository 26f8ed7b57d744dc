/**
 * Claims answer two questions: "may this be deleted?" and "may this operation begin?".
 *
 * A *resource* is something that can be deleted or disturbed. A *holder* is a record that needs
 * resources: a unit, a revision, a checkpoint, or an operation in progress. A *claim* states that need.
 *
 * Claims have no records of their own. Each feature derives them from the records of its holders
 * ({@link ClaimSource}), so a claim ends with its holder, cannot leak, and needs no
 * migration. An operation takes all of its claims in one transaction, and waits only while it
 * has none that block others, so there is no deadlock.
 *
 * A decision is made from the view. Its transaction must include {@link claimFence}, or a concurrent
 * decision on another manager could cross it.
 */

import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../keys.js";
import { encodeRecord } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import { type Fence, putOp } from "../writes/registry.js";
import { type Operation, OVERLAP } from "./overlap.js";
import { retainedClaims } from "./retained.js";

/** The kinds of resources. */
export type ResourceKind =
  | "project"
  /** A template stands for all of its instances. */
  | "unit"
  | "volume"
  /** A volume's directory, as `NAME@ID`. */
  | "volume-copy"
  | "machine"
  /** By digest. */
  | "image"
  /** `NAME`, and `NAME/VERSION` for one of its values. */
  | "secret"
  | "config"
  | "checkpoint";

/** Such as `volume:shop_db`. */
export type Resource = `${ResourceKind}:${string}`;

const NAMED_BY_UNITS: ReadonlySet<ResourceKind> = new Set(["volume", "image", "secret", "config"]);

interface Holder {
  /** Follows "in use by" and "waiting for", such as "the checkpoint of revision 3 of project shop". */
  readonly what: string;
  /** Tells the user how the claim ends. */
  readonly hint: string;
  readonly resources: readonly Resource[];
}

/** The claim of an operation in progress. {@link OVERLAP} says what it keeps from beginning. */
export interface OperationClaim extends Holder {
  readonly type: "operation";
  readonly operation: Operation;
  /** Identifies the holder. The claims of one holder never block each other. */
  readonly holder: string;
}

/** A claim that only keeps resources from being deleted. */
export interface ReferenceClaim extends Holder {
  readonly type: /** A unit or its rollout runs with it. */
    | "unit"
    /** An operation is about to use it. */
    | "pending"
    | "checkpoint"
    /** A rollback without data would need it. This is the only claim that disk pressure overrides. */
    | "revision";
}

/** A holder's need for resources. */
export type Claim = OperationClaim | ReferenceClaim;

/** A feature's claims. Both functions may read only the view. */
export interface ClaimSource {
  /** Lists the claims of the feature's operations in progress. */
  operations?(view: ClusterView): readonly OperationClaim[];
  /** Lists its other claims. It may leave out those that have no resource of this kind. */
  references?(view: ClusterView, kind: ResourceKind): readonly ReferenceClaim[];
}

/** An operation that wants to begin. */
export type Intent = Pick<OperationClaim, "operation" | "holder" | "resources">;

/** Returns the claims of all operations in progress. Only a manager's view has all of them. */
export function operationsOf(view: ClusterView): OperationClaim[] {
  return view.constraints.flatMap((source) => source.operations?.(view) ?? []);
}

/** Returns the claims on all resources of one kind, by the resource's name. */
export function claimsByName(view: ClusterView, kind: ResourceKind): Map<string, Claim[]> {
  const all = [
    ...operationsOf(view),
    ...view.constraints.flatMap((source) => source.references?.(view, kind) ?? []),
    ...retainedClaims(view),
  ];
  const byName = new Map<string, Claim[]>();
  for (const claim of all) {
    for (const resource of new Set(claim.resources)) {
      if (!resource.startsWith(`${kind}:`)) continue;
      const name = resource.slice(kind.length + 1);
      if (!byName.get(name)?.push(claim)) byName.set(name, [claim]);
    }
  }
  return byName;
}

/**
 * Returns the claims on a resource. Every deletion asks this, or {@link claimsByName}. Only this function
 * also counts the files of units that cannot be read, so a caller of the other needs `view.canReadAll()`.
 */
export function claimsOn(view: ClusterView, resource: Resource): Claim[] {
  const kind = resource.slice(0, resource.indexOf(":")) as ResourceKind;
  const known = claimsByName(view, kind).get(resource.slice(kind.length + 1)) ?? [];
  return NAMED_BY_UNITS.has(kind) ? [...known, ...unreadableClaims(view, resource)] : known;
}

/** Returns a claim for each unreadable record that may have a unit file which names the resource. */
function unreadableClaims(view: ClusterView, resource: Resource): ReferenceClaim[] {
  return view.unreadableRecords("unit", "rollout").map(({ key, name }) => ({
    type: "unit",
    what: `the unreadable record ${key}`,
    hint: `update this machine; if the record is damaged, flotilla destroy ${name} removes it`,
    resources: [resource],
  }));
}

/** Tells whether a claim yields to disk pressure, and to a request that names the resource. */
export function isWeak({ type }: Claim): boolean {
  return type === "revision";
}

/** Names the holders of claims for a message, five at most. */
export function describeHolders(claims: readonly Claim[]): string {
  const names = [...new Set(claims.map(({ what }) => what))].sort();
  const more = names.length > 5 ? ` and ${names.length - 5} more` : "";
  return names.slice(0, 5).join(", ") + more;
}

/** Returns the claims that keep an operation from beginning now. */
export function blockersOf(view: ClusterView, intent: Intent): OperationClaim[] {
  return rivalsOf(view, intent).filter(({ operation }) => {
    const overlap = OVERLAP[operation][intent.operation];
    return overlap === "waits" || overlap === "refused";
  });
}

/** Returns a claim for which a running operation has to give up its attempt, if there is one. */
function interrupterOf(view: ClusterView, running: Intent): OperationClaim | undefined {
  return rivalsOf(view, running).find(
    ({ operation }) => OVERLAP[running.operation][operation] === "interrupts",
  );
}

/**
 * Returns the condition and the write that order the decisions about claims. Of two transactions that
 * include them and that were decided from the same view, only the first succeeds. Decisions about routes
 * and the names of containers have an order of their own.
 */
export function claimFence(
  context: { readonly view: ClusterView; readonly keys: RegistryKeys },
  order: "cluster" | "routes" = "cluster",
): Fence {
  const key = context.keys.of("claimFence", order);
  const revision = context.view.revision + 1;
  return {
    compare: { key: Buffer.from(key), target: "mod", result: "less", revision },
    write: putOp(key, encodeRecord("claimFence", {})),
  };
}

/** Returns the resources of one kind with these names. */
export function resourcesOf(kind: ResourceKind, names: Iterable<string>): Resource[] {
  return [...new Set(names)].map((name) => `${kind}:${name}` as const);
}

function rivalsOf(view: ClusterView, { holder, resources }: Intent): OperationClaim[] {
  // Operations on one machine do not disturb each other. They claim it only against its removal.
  const own = new Set(resources.filter((one) => !one.startsWith("machine:")));
  const templates = new Set([...own].map(templateOf));
  const isShared = (other: Resource): boolean =>
    own.has(other) || own.has(templateOf(other)) || templates.has(other);
  return operationsOf(view).filter(
    (claim) => claim.holder !== holder && claim.resources.some(isShared),
  );
}

function templateOf(resource: Resource): Resource {
  return resource.startsWith("unit:") ? (resource.replace(/@.+\./, "@.") as Resource) : resource;
}

/** Returns a signal that aborts when `running` is interrupted. Dispose of it when the work has ended. */
export function watchInterruption(
  view: ClusterView,
  running: Intent,
): Disposable & { readonly signal: AbortSignal } {
  const abort = new AbortController();
  const check = (): void => {
    const other = interrupterOf(view, running);
    if (other)
      abort.abort(
        new NodeError("failed", `it was interrupted by ${other.what}`, { hint: other.hint }),
      );
  };
  check();
  return { signal: abort.signal, [Symbol.dispose]: view.onChange(check) };
}
