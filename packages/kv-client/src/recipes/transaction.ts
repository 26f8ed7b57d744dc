import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { Compare, CompareResult, LeaseId, RequestOp, ResponseOp } from "../api/types.js";
import type {
  BytesLike,
  CallOptions,
  KeySelector,
  KeyValue,
  PutOptions,
  RangeOptions,
} from "../client/key-value.js";
import { toBytes, toInterval } from "../client/keys.js";
import {
  CALL_OPTIONS,
  PUT_OPERATION_OPTIONS,
  RANGE_OPERATION_OPTIONS,
  REMOVE_OPERATION_OPTIONS,
} from "../known-options.js";

/**
 * Conditions on one key, for transactions. See {@link condition}.
 *
 * @example
 * ```ts
 * const web = condition("services/web");
 * transaction(kv).when(web.exists(), web.value("equal", "10.0.0.7"));
 * ```
 */
export class Condition {
  readonly #key: Uint8Array;

  /** Use {@link condition}. */
  constructor(key: BytesLike) {
    this.#key = toBytes(key);
  }

  /** True if the key does not exist. */
  absent(): Compare {
    return this.createdAt(0);
  }

  /** True if the key exists. */
  exists(): Compare {
    return this.#number("create", "not-equal", 0);
  }

  /** True if the key was created at this revision and not deleted since. */
  createdAt(revision: number): Compare {
    return this.#number("create", "equal", revision);
  }

  /** True if the key was last modified at this revision. */
  unchangedSince(revision: number): Compare {
    return this.#number("mod", "equal", revision);
  }

  /** Compares the number of puts since the key's creation. */
  version(result: CompareResult, version: number): Compare {
    return this.#number("version", result, version);
  }

  /** Compares the value. False if the key does not exist. */
  value(result: CompareResult, value: BytesLike): Compare {
    return { key: this.#key, target: "value", result, value: toBytes(value) };
  }

  /** Compares the key's lease ID, which is 0n without a lease. */
  lease(result: CompareResult, lease: LeaseId): Compare {
    return { key: this.#key, target: "lease", result, lease };
  }

  #number(target: "version" | "create" | "mod", result: CompareResult, revision: number): Compare {
    return { key: this.#key, target, result, revision };
  }
}

/**
 * A condition on a key.
 *
 * @example
 * ```ts
 * transaction(kv).when(condition("leader").absent());
 * ```
 */
export function condition(key: BytesLike): Condition {
  return new Condition(key);
}

/** A transaction operation with result type `T`, one of the results of `ResponseOp`. */
export interface Operation<T extends ResponseOp["type"] = ResponseOp["type"]> {
  readonly op: RequestOp & { readonly type: T };
}

/**
 * Writes a key.
 *
 * @example
 * ```ts
 * await transaction(kv).do(put("a", "1"), put("b", "2")).commit();
 * ```
 */
export function put(
  key: BytesLike,
  value: BytesLike,
  options: Omit<PutOptions, "signal"> = {},
): Operation<"put"> {
  warnOfUnknownOptions("put", options, PUT_OPERATION_OPTIONS);
  return { op: { type: "put", request: { key: toBytes(key), value: toBytes(value), ...options } } };
}

/**
 * Reads keys.
 *
 * @example
 * ```ts
 * const { results: [all] } = await transaction(kv).do(range("jobs/", { prefix: true })).commit();
 * ```
 */
export function range(
  key: BytesLike,
  options: Omit<RangeOptions, "signal"> = {},
): Operation<"range"> {
  warnOfUnknownOptions("range", options, RANGE_OPERATION_OPTIONS);
  const { prefix, rangeEnd, ...rest } = options;
  const selector = { ...(prefix ? { prefix } : {}), ...(rangeEnd ? { rangeEnd } : {}) };
  return { op: { type: "range", request: { ...rest, ...toInterval(key, selector) } } };
}

/**
 * Deletes keys.
 *
 * @example
 * ```ts
 * await transaction(kv).when(condition("jobs/7").exists()).do(remove("jobs/7")).commit();
 * ```
 */
export function remove(
  key: BytesLike,
  options: KeySelector & { readonly prevKv?: boolean } = {},
): Operation<"delete"> {
  warnOfUnknownOptions("remove", options, REMOVE_OPERATION_OPTIONS);
  const { prevKv } = options;
  const request = { ...toInterval(key, options), ...(prevKv ? { prevKv } : {}) };
  return { op: { type: "delete", request } };
}

/** The tuple of result types for a list of operations. */
export type ResultsOf<Operations extends readonly Operation[]> = {
  readonly [Index in keyof Operations]: Operations[Index] extends Operation<infer T>
    ? Extract<ResponseOp, { type: T }>["result"]
    : never;
};

/** The branch that ran, and the results of its operations. */
export type Outcome<Then extends readonly Operation[], Else extends readonly Operation[]> =
  | {
      readonly succeeded: true;
      readonly revision: number;
      readonly results: ResultsOf<Then>;
    }
  | {
      readonly succeeded: false;
      readonly revision: number;
      readonly results: ResultsOf<Else>;
    };

/**
 * An immutable transaction builder. Each method returns a new one. See {@link transaction}.
 *
 * @example
 * ```ts
 * const once = transaction(kv).when(condition("seat").absent());
 * const { succeeded } = await once.do(put("seat", "ann")).otherwise(range("seat")).commit();
 * ```
 */
export class TransactionBuilder<
  Then extends readonly Operation[] = readonly [],
  Else extends readonly Operation[] = readonly [],
> {
  readonly #kv: KeyValue;
  readonly #compare: readonly Compare[];
  readonly #then: Then;
  readonly #otherwise: Else;

  /** Use {@link transaction}. */
  constructor(kv: KeyValue, compare: readonly Compare[], success: Then, otherwise: Else) {
    this.#kv = kv;
    this.#compare = compare;
    this.#then = success;
    this.#otherwise = otherwise;
  }

  /** Adds conditions; all must hold. */
  when(...conditions: readonly Compare[]): TransactionBuilder<Then, Else> {
    const compare = [...this.#compare, ...conditions];
    return new TransactionBuilder(this.#kv, compare, this.#then, this.#otherwise);
  }

  /** Sets the operations to run if all conditions are true. */
  do<const Operations extends readonly Operation[]>(
    ...operations: Operations
  ): TransactionBuilder<Operations, Else> {
    return new TransactionBuilder(this.#kv, this.#compare, operations, this.#otherwise);
  }

  /** Sets the operations to run if any condition is false. */
  otherwise<const Operations extends readonly Operation[]>(
    ...operations: Operations
  ): TransactionBuilder<Then, Operations> {
    return new TransactionBuilder(this.#kv, this.#compare, this.#then, operations);
  }

  /**
   * Runs one branch atomically, at one revision.
   *
   * @throws KvError as `KeyValue.txn`: `duplicate-key`, `too-many-ops`, `no-space`, …
   */
  async commit(options?: CallOptions): Promise<Outcome<Then, Else>> {
    warnOfUnknownOptions("TransactionBuilder.commit", options, CALL_OPTIONS);
    const { succeeded, revision, responses } = await this.#kv.txn(
      {
        compare: this.#compare,
        success: this.#then.map(({ op }) => op),
        failure: this.#otherwise.map(({ op }) => op),
      },
      options,
    );
    const results = responses.map(({ result }) => result);
    // The store returns one result of the matching type per operation, in order.
    return { succeeded, revision, results } as unknown as Outcome<Then, Else>;
  }
}

/**
 * Starts a transaction whose result types are inferred from its operations.
 *
 * @example
 * ```ts
 * const outcome = await transaction(kv)
 *   .when(condition("config").unchangedSince(revision))
 *   .do(put("config", next))
 *   .otherwise(range("config"))
 *   .commit();
 * if (!outcome.succeeded) console.log("the key has changed:", outcome.results[0].kvs[0]);
 * ```
 */
export function transaction(kv: KeyValue): TransactionBuilder {
  return new TransactionBuilder(kv, [], [], []);
}
