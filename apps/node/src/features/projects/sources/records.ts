import type { SourceInfo } from "@flotilla/client";
import * as v from "valibot";
import type { RegistryKeys } from "../../../state/keys.js";
import { fields } from "../../../state/kinds/kind.js";

/** The part of a source that declarations and revisions have. It has no file's content. */
export interface SourceRecord extends SourceInfo {
  /** Names the encrypted files. It is random, so that it reveals nothing about them. */
  readonly id: string;
  /** The services that the files define. One without `profiles` was inactive, and did not load. */
  readonly services: readonly { readonly service: string; readonly profiles?: readonly string[] }[];
}

const names = v.array(v.string());

/** The stored form of a {@link SourceRecord}. */
export const SourceRecordSchema: v.GenericSchema<SourceRecord> = fields({
  id: v.string(),
  directory: v.string(),
  composeFiles: names,
  hasDefaultFiles: v.exactOptional(v.boolean()),
  envFiles: names,
  profiles: names,
  defaultProfiles: names,
  services: v.array(fields({ service: v.string(), profiles: v.exactOptional(names) })),
});

/** Returns only the fields of a source that listings may show. */
export function sourceInfoOf(source: SourceInfo): SourceInfo {
  const {
    directory,
    composeFiles,
    envFiles,
    profiles,
    defaultProfiles,
    hasDefaultFiles = false,
  } = source;
  return { directory, composeFiles, hasDefaultFiles, envFiles, profiles, defaultProfiles };
}

/** Returns the prefix of the keys that hold a project's encrypted files. A source's ID follows it. */
export function sourcesPrefix(keys: RegistryKeys, project: string): string {
  return `${keys.privatePrefix}project-sources/${project}/`;
}
