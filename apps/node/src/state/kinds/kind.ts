import type { Warning } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import * as v from "valibot";
import type { UnitModels } from "../units/unit-models.js";

/**
 * A kind of record in the cluster state. Every manager's view follows it. Every machine may read it, unless
 * the machine is exposed: see api/auth/exposed.
 */
export interface RecordKind {
  /** The first part of its keys below the cluster's prefix. */
  readonly folder: string;
  readonly schema: v.GenericSchema;
  /**
   * The permitted writer besides managers: nobody (`manager`), the machine whose ID is the last
   * part of the key (`machine`), or the machine that runs the unit that the key names (`host`).
   */
  readonly writer: "manager" | "machine" | "host";
  /** The workers whose view has a record. Code that runs on a worker sees only these. */
  readonly followers: Followers;
  /**
   * For a feature's records that can have values of units, such as commands. Returns the part that an exposed
   * worker gets, or undefined if it gets none. Such a worker cannot read the kind from the store.
   */
  readonly forExposed?: (record: never, machine: string) => unknown;
  /** Gives a record that a view reads its newest shape. Only features/migrations sets it. */
  upgrade?(record: unknown, name: string): unknown;
  /** A further condition on a worker's write of a record whose key is `UNIT/MACHINE`. */
  mayWrite?(write: WorkerWrite<never>): boolean;
  /** Lets a worker change a record that asks it for something, whichever machine its key names. */
  mayAnswer?(write: WorkerWrite<never>, machine: string): boolean;
  /**
   * The units that are planned again when a record changes: the one that its key names (`unit`),
   * or those that data may tie to a machine (`tied`).
   */
  readonly replans?: "unit" | "tied";
  /** The key is a template's name, and destroying the template deletes the record. */
  readonly belongsToTemplate?: boolean;
  /** For records that decide access: their changes are saved at once, and apply to the restore of any backup. */
  readonly carried?: Carried;
}

/** The changes to a kind's records that a restored cluster gets, although they came after its backup. */
export type Carried = "deletions" | "writes" | "all";

/**
 * Every worker (`all`), none (`managers`), the machine whose ID is the last part of the key
 * (`machine`), the workers that run or name the unit that is its first part (`unit`), or a rule.
 */
export type Followers =
  "all" | "managers" | "machine" | "unit" | ((record: FollowedRecord<never>) => Audience);

/** The input of a rule for followers. The rule must depend on nothing else. */
export interface FollowedRecord<T> {
  /** The key below the kind's folder. */
  readonly name: string;
  readonly value: T;
  readonly models: UnitModels;
}

/** Makes the followers of one topic follow others. */
export type Link = readonly [from: string, to: readonly string[]];

/** The topics that a record is in, and the links that exist while it does. See state/view/topics.ts. */
export interface Audience {
  readonly topics: readonly string[];
  readonly links?: readonly Link[];
}

/** A worker's request to store a record about one of its units. */
export interface WorkerWrite<T> {
  readonly record: T;
  readonly stored: T | undefined;
  /** Undefined if the unit does not belong on that worker. */
  readonly model: UnitModel | undefined;
  /** The file of `model`, with its pins. */
  readonly content?: string | undefined;
}

/** An object schema that keeps unknown fields, so that those of a newer version survive a rewrite. */
export const fields: typeof v.object = v.looseObject as unknown as typeof v.object;

/** A code of which this release writes one of `Code`. It reads any, because a later release may have more. */
export function openCode<Code extends string>(): v.GenericSchema<Code> {
  return v.custom<Code>((value) => typeof value === "string");
}

/** A stored warning, which its writer has classed. */
export const WarningSchema: v.GenericSchema<Warning> = v.custom<Warning>(
  (value) => typeof value === "string",
);
