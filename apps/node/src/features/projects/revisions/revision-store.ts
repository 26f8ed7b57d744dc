/** The keys and the stored form of revisions and their results. No machine's view holds them. */

import { RECORD_BYTES_MAX } from "@flotilla/internal";
import type { RequestOp } from "@flotilla/kv";
import * as v from "valibot";
import type { RegistryKeys } from "../../../state/keys.js";
import { textOf } from "../../../state/records.js";
import { noneUnder } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { splitMarks } from "../import/old-records.js";
import { withResult } from "./content.js";
import {
  ResultSchema,
  type Revision,
  type RevisionListing,
  type RevisionResult,
  RevisionSchema,
} from "./records.js";
import { storedGroup } from "./stored-group.js";

type Folder = "project-revisions" | "project-results";

const FOLDERS: readonly Folder[] = ["project-revisions", "project-results"];

/** Returns the key of a revision or of its result. Without a number, it returns the project's prefix. */
export function keyOf(
  keys: RegistryKeys,
  folder: Folder,
  project: string,
  number?: number,
): string {
  const suffix = number?.toString().padStart(10, "0") ?? "";
  return `${keys.privatePrefix}${folder}/${project}/${suffix}`;
}

/** Reads a project's revisions. A result counts only if its revision's number is at most `endedUpTo`. */
export async function readRevisions(
  project: string,
  endedUpTo: number,
  { store, keys }: Pick<FeatureContext, "store" | "keys">,
): Promise<RevisionListing> {
  async function readFolder(folder: Folder): Promise<Map<number, string>> {
    const prefix = keyOf(keys, folder, project);
    const { kvs } = await store.range(prefix, { prefix: true });
    const numberOf = (key: Uint8Array): number => Number(textOf(key).slice(prefix.length));
    return new Map(kvs.map(({ key, value }) => [numberOf(key), textOf(value)]));
  }
  const [revisions, results] = await Promise.all([
    readFolder("project-revisions"),
    readFolder("project-results"),
  ]);

  const listing: RevisionListing = { readable: [], unreadable: [] };
  for (const [number, text] of revisions) {
    try {
      const { revision, marked } = splitMarks(decodeRevision(text));
      const stored = number <= endedUpTo ? results.get(number) : undefined;
      const result = stored === undefined ? undefined : v.parse(ResultSchema, JSON.parse(stored));
      listing.readable.push(withResult(revision, result?.at === revision.at ? result : marked));
    } catch {
      listing.unreadable.push(number);
    }
  }
  return listing;
}

/** Tells whether a revision can be stored. */
export function fitsInStore(revision: Revision): boolean {
  return fits(encodeRevision(revision));
}

/**
 * A revision that would be too large with its `spec` is stored without it. The statement is inside the
 * first group, because a manager of 0.7.0 shows every other unknown field to all readers.
 */
export function encodeRevision({ statement, ...revision }: Revision): string {
  const groups = revision.groups
    .map(storedGroup)
    .map((group, index) => (index === 0 ? { ...group, statement } : group));
  const value = JSON.stringify({ ...revision, groups });
  return fits(value) ? value : JSON.stringify({ ...revision, groups, spec: undefined });
}

/** Throws if the text is damaged. */
function decodeRevision(text: string): Revision {
  const stored = JSON.parse(text);
  const statement: unknown = stored.groups[0]?.statement;
  delete stored.groups[0]?.statement;
  return v.parse(RevisionSchema, statement === undefined ? stored : { ...stored, statement });
}

/** A result that would be too large loses its `spec`, like a revision. */
export function encodeResult({ deviation: left, ...result }: RevisionResult): string {
  const deviation = left && { ...left, groups: left.groups.map(storedGroup) };
  const value = JSON.stringify({ ...result, deviation });
  if (fits(value)) return value;
  return JSON.stringify({ ...result, deviation: { ...deviation, spec: undefined } });
}

/** Returns the operations that delete the revisions from `first` to before `end`, with their results. */
export function deleteRevisions(
  keys: RegistryKeys,
  project: string,
  first: number,
  end: number,
): RequestOp[] {
  return FOLDERS.map((folder) => {
    const key = Buffer.from(keyOf(keys, folder, project, first));
    const rangeEnd = Buffer.from(keyOf(keys, folder, project, end));
    return { type: "delete", request: { key, rangeEnd } };
  });
}

/** Returns the operations that delete all revisions and results of a project. */
export function deleteAllRevisions(keys: RegistryKeys, project: string): RequestOp[] {
  return FOLDERS.map((folder) => deletePrefix(keyOf(keys, folder, project)));
}

/** Returns the operation that deletes all keys with a prefix. */
export function deletePrefix(prefix: string): RequestOp {
  const { key, rangeEnd = key } = noneUnder(prefix);
  return { type: "delete", request: { key, rangeEnd } };
}

function fits(value: string): boolean {
  return Buffer.byteLength(value) <= RECORD_BYTES_MAX;
}
