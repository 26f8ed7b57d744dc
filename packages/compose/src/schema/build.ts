import { entriesAt, textAt } from "../document/node.js";
import {
  assignment,
  listOrMap,
  mapOf,
  object,
  oneOrMore,
  pairs,
  settings,
  short,
  strings,
} from "./collections.js";
import { fileReferences } from "./mounts.js";
import { extraHosts } from "./networking.js";
import { environment, ulimits } from "./process.js";
import { boolean, bytes, filePath, string, stringOf, text } from "./scalars.js";
import { absolutePath, type Shape } from "./shape.js";

const REMOTE = /:\/\/|^(service:|github\.com\/|git@)/;

const context = stringOf((path, scope) =>
  path === "" || REMOTE.test(path) ? path : absolutePath(path, scope),
);

const ssh: Shape = {
  ...listOrMap(mapOf(filePath), assignment),
  write: (node) =>
    [...entriesAt(node)].map(([id, path]) => (textAt(path) ? `${id}=${textAt(path)}` : id)),
};

export const build: Shape = short(
  object({
    context,
    dockerfile: string,
    dockerfile_inline: string,
    entitlements: strings,
    args: environment,
    provenance: text,
    sbom: text,
    ssh,
    labels: pairs,
    cache_from: strings,
    cache_to: strings,
    no_cache: boolean,
    no_cache_filter: oneOrMore(strings),
    additional_contexts: listOrMap(mapOf(context), assignment),
    pull: boolean,
    extra_hosts: extraHosts,
    isolation: string,
    network: string,
    target: string,
    secrets: fileReferences(),
    shm_size: bytes,
    tags: settings,
    ulimits,
    platforms: strings,
    privileged: boolean,
  }),
  (path) => ({ context: path }),
);
