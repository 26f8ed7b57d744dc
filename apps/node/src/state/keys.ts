import type { RecordKind } from "./kinds/kind.js";
import { BASE_KINDS, type KindTable, type Records } from "./records.js";

/**
 * The store's key layout. One prefix holds the whole cluster state, so that one watch covers it:
 *
 * | key under the prefix | value (JSON) | written by |
 * | --- | --- | --- |
 * | `cluster` | the cluster ID | the first node |
 * | `units/NAME` | the unit file and its hash | API |
 * | `desired/NAME` | inactive, loaded or launched | API |
 * | `schedule/NAME` | machine and reason | engine |
 * | `machines/ID` | the machine's record, under its lease | agent |
 * | `marked-down/ID` | that record, after probes have marked the machine as down | failure detector |
 * | `overrides/ID` | settings that override the machine's own record | API |
 * | `rollouts/NAME` | the newest rolling update of a template or unit | API, engine |
 * | `finished/NAME` | the launch of a batch unit that completed | agent |
 * | `past-runs/NAME` | a job's latest runs that have ended | engine |
 * | `failures/NAME` | where a unit failed, and when it is tried again | engine |
 * | `timers/NAME` | when a timer of the cluster elapsed last | engine |
 * | `states/NAME/ID` | the unit's state there, under the machine's lease | agent |
 * | `tokens/ID` | a caller of the API: its role, and its token's hash | API |
 * | `peer-key` | the key that signs requests between nodes | the first node |
 * | `engine` | machine ID of the leader, under its lease | engine |
 */
export interface RegistryKeys {
  readonly prefix: string;
  readonly cluster: string;
  readonly engine: string;
  readonly peerKey: string;
  /**
   * Holds what only managers may read, such as secrets. It is outside {@link RegistryKeys.prefix}, so no
   * view contains it.
   */
  readonly privatePrefix: string;
  readonly kinds: KindTable;
  /** Returns the kind whose keys start with this folder. */
  kindIn(folder: string): keyof Records | undefined;
  /** The key of a record of any kind. */
  of(kind: keyof Records, name: string): string;
  unit(name: string): string;
  desired(name: string): string;
  schedule(name: string): string;
  machine(id: string): string;
  override(id: string): string;
  rollout(name: string): string;
  token(id: string): string;
  finished(name: string): string;
  failure(name: string): string;
  timer(name: string): string;
  /** Prefix of a unit's states on all machines. */
  states(name: string): string;
  state(name: string, machine: string): string;
}

/** Returns the keys under `prefix`, for the core's kinds of records and those that features add. */
export function registryKeys(
  prefix: string,
  added: Readonly<Record<string, RecordKind>> = {},
): RegistryKeys {
  const kinds = { ...BASE_KINDS, ...added } as unknown as KindTable;
  const names = Object.keys(kinds) as (keyof Records)[];
  const byFolder = new Map(names.map((kind) => [kinds[kind].folder, kind]));
  const root = prefix.endsWith("/") ? prefix : `${prefix}/`;
  return {
    prefix: root,
    cluster: `${root}cluster`,
    engine: `${root}engine`,
    peerKey: `${root}peer-key`,
    privatePrefix: `${root.slice(0, -1)}.private/`,
    kinds,
    kindIn: (folder) => byFolder.get(folder),
    of: (kind, name) => `${root}${kinds[kind].folder}/${name}`,
    unit: (name) => `${root}units/${name}`,
    desired: (name) => `${root}desired/${name}`,
    schedule: (name) => `${root}schedule/${name}`,
    machine: (id) => `${root}machines/${id}`,
    override: (id) => `${root}overrides/${id}`,
    rollout: (name) => `${root}rollouts/${name}`,
    token: (id) => `${root}tokens/${id}`,
    finished: (name) => `${root}finished/${name}`,
    failure: (name) => `${root}failures/${name}`,
    timer: (name) => `${root}timers/${name}`,
    states: (name) => `${root}states/${name}/`,
    state: (name, machine) => `${root}states/${name}/${machine}`,
  };
}

/** Splits a key after the prefix: `["states", "web@1.service", "<machine>"]`. */
export function splitKey(keys: RegistryKeys, key: string): readonly string[] {
  return key.startsWith(keys.prefix) ? key.slice(keys.prefix.length).split("/") : [];
}
