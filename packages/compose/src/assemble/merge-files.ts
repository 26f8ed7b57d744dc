import { dirname } from "node:path";
import { interpolate } from "../document/interpolate.js";
import {
  type Dict,
  dict,
  entriesAt,
  itemsAt,
  type Node,
  type Scalar,
  settle,
  sizeOf,
  textAt,
} from "../document/node.js";
import { parseYaml } from "../document/parse-yaml.js";
import { composeFile, SECTIONS } from "../schema/compose-file.js";
import { invalid, merge, read, type Scope } from "../schema/shape.js";
import { applyScopeDefaults } from "./defaults.js";
import { defaultEnvFiles, readVariables } from "./discover.js";
import { applyExtends, checkChain } from "./extends.js";

/** Options of {@link mergeDocuments}. */
interface MergeOptions {
  /** The files that include the documents. */
  readonly chain?: readonly string[];
  /** Documents to merge last, without the services that the others lack. */
  readonly overrides?: readonly Dict[];
}

/**
 * Interpolates, checks and merges documents, with their `include` and `extends`.
 * The result may be changed in place.
 */
export async function mergeDocuments(
  documents: readonly Dict[],
  scope: Scope,
  { chain = [], overrides = [] }: MergeOptions = {},
): Promise<Dict | undefined> {
  let merged: Node | undefined;
  for (const source of [...documents, ...overrides]) {
    let document = read(
      composeFile,
      interpolate(source, scope.lookup, scope.session),
      [],
      scope,
    ) as Dict;
    const includes = itemsAt(document, "include");
    document.entries.delete("include");
    document.entries.delete("version");
    for (const entry of includes) {
      const included = await include(entry, scope, [...chain, source.at.file]);
      // The including file may override what it includes.
      document = { ...(merge(composeFile, included, document) as Dict), at: source.at };
    }
    await applyExtends(document, scope);
    if (overrides.includes(source)) dropNewServices(document, merged);
    // Merging copies the tree so far. A tenth of each copy counts, which bounds the time.
    if (merged !== undefined) scope.session.spend("values", sizeOf(merged).values / 10, source.at);
    merged = settle(merge(composeFile, merged, document));
  }
  if (merged !== undefined) applyScopeDefaults(merged, scope);
  return merged as Dict | undefined;
}

/** Deletes a document's services that `base` does not define. */
function dropNewServices(document: Dict, base: Node | undefined): void {
  const defined = entriesAt(base, "services");
  const services = entriesAt(document, "services");
  for (const name of services.keys()) {
    if (!defined.has(name)) services.delete(name);
  }
}

/** Loads an included project, with its own directory and variables. Returns its definitions. */
async function include(entry: Node, outer: Scope, chain: readonly string[]): Promise<Dict> {
  const { session } = outer;
  const paths = itemsAt(entry, "path") as readonly Scalar[];
  if (paths[0] === undefined) throw invalid(entry, ["include"], "has no path", 'add "path:"');
  const documents: Dict[] = [];
  for (const { text: file, at: location } of paths) {
    checkChain("include", chain, file, location);
    const text = await session.read(file, { role: "included file", location });
    documents.push(...parseYaml(text, file, session));
  }
  const directory = textAt(entry, "project_directory") || dirname(paths[0].text);
  const named = itemsAt(entry, "env_file").map((item) => textAt(item) ?? "");
  const envFiles = named.length > 0 ? named : defaultEnvFiles(directory);
  const variables = await readVariables(envFiles, outer.lookup, session, entry.at);
  const lookup = (name: string): string | undefined =>
    outer.lookup(name) ?? variables.get(name)?.text;
  const project = await mergeDocuments(documents, { session, directory, lookup }, { chain });
  const sections = [...(project?.entries ?? [])].filter(([key]) =>
    SECTIONS.some((name) => name === key),
  );
  return dict(sections, entry.at);
}
