import * as v from "valibot";

/** A kind of record in the cluster state. Every machine may read it, and its view follows it. */
export interface RecordKind {
  /** The first part of its keys below the cluster's prefix. */
  readonly folder: string;
  readonly schema: v.GenericSchema;
  /**
   * Who may write it besides managers: nobody (`manager`), the machine whose ID is the last part of
   * the key (`machine`), or the machine that runs the unit that the key names (`host`).
   */
  readonly writer: "manager" | "machine" | "host";
}

/** An object schema that keeps unknown fields, so that those of a newer version survive a rewrite. */
export const fields: typeof v.object = v.looseObject as unknown as typeof v.object;
