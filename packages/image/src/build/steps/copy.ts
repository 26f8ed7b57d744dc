import { posix } from "node:path";
import { ImageError } from "../../errors.js";
import { isHostXattr } from "../../layer/finish.js";
import { WHITEOUT_PREFIX } from "../../layer/merged-directory.js";
import { type ByteString, quote, toBytes } from "../../system/bytes.js";
import { readXattrs } from "../../system/syscalls.js";
import { syntaxError } from "../dockerfile/errors.js";
import type { InstructionOf } from "../dockerfile/instructions.js";
import { encodeTar, fingerprint, type Listing, withHardLinks } from "../files/content.js";
import { type CopyOptions, copyInto } from "../files/copy.js";
import { type IgnoreRule, isIgnored, parseIgnoreRule, withoutIgnored } from "../files/ignore.js";
import { parseChmod, parseOctalMode, resolveOwner } from "../files/permissions.js";
import { Changes, newDirectory, ROOT, resolvePath } from "../files/tree.js";
import {
  cachedLayer,
  layerOptionsOf,
  nowOf,
  type StepContext,
  type StepLayer,
  treeOf,
} from "../session.js";
import { expanderOf, type StageState, variablesOf } from "../stage-state.js";
import { collectSources, type Source, type SourceRoot } from "./sources.js";

type Copy = InstructionOf<"COPY" | "ADD">;

/** Adds extended attributes, such as file capabilities, to the entries that come from layers. */
export async function withXattrs(listing: Listing): Promise<Listing> {
  const paths = listing.flatMap(([, entry]) => (entry.inLayer ? [entry.hostPath!] : []));
  if (paths.length === 0) return listing;
  const found = await readXattrs(paths);
  return listing.map(([path, entry]) => {
    const xattrs = entry.inLayer ? found.get(entry.hostPath!) : undefined;
    if (xattrs === undefined) return [path, entry];
    return [
      path,
      { ...entry, xattrs: new Map([...xattrs].filter(([name]) => !isHostXattr(name))) },
    ];
  });
}

/** Stores changes as a layer. The key covers only their content, so earlier steps may differ. */
async function storeChanges(step: StepContext, changes: Changes): Promise<StepLayer> {
  const { options, pacer, epoch } = step;
  const entries = changes.entries();
  for (const [path] of entries) {
    if (!posix.basename(path).startsWith(WHITEOUT_PREFIX)) continue;
    throw new ImageError("unsupported", `a layer cannot hold the file ${quote(path)}`, {
      hint: `names that start with ${WHITEOUT_PREFIX} mark deletions; rename or ignore the file`,
    });
  }
  const { key, listing } = await fingerprint(withHardLinks(await withXattrs(entries)), pacer);
  return cachedLayer(step, ["files", key], () =>
    options.store.createLayer(encodeTar(listing, pacer, epoch), layerOptionsOf(step)),
  );
}

/** Returns a function that gives the options for each source of an instruction. */
function copyOptions(step: StepContext, instruction: Copy, changes: Changes) {
  const expand = expanderOf(step.state, instruction);
  const [chown = "", chmod = ""] = ["chown", "chmod"].map((name) =>
    expand(instruction.flags.get(name)?.[0] ?? ""),
  );
  const owner = chown ? resolveOwner(changes, chown) : undefined;
  const modeOf = chmod ? parseChmod(chmod) : undefined;
  const directory = newDirectory(owner ?? ROOT, nowOf(step));
  // As in BuildKit, an octal mode also applies to new parents, and no mode applies to an archive.
  const parent = /^\d/.test(chmod)
    ? { ...directory, mode: parseOctalMode(chmod) & 0o777 }
    : directory;
  return ({ isArchive = false }: Source, index: number): CopyOptions => ({
    adjust: (entry) => ({
      ...entry,
      ...owner,
      mode: modeOf && !isArchive && entry.type !== "symlink" ? modeOf(entry) : entry.mode,
      // Hard links connect only the files of one source.
      inode: entry.inode && `${index} ${entry.inode}`,
    }),
    parent: isArchive ? directory : parent,
    replaces: isArchive,
    pacer: step.pacer,
  });
}

/** With `--parents`, creates a source's directories as they are in its tree, unless they exist. */
function copyParents(changes: Changes, top: ByteString, source: Source, options: CopyOptions) {
  const own = source.entry.type === "directory" && source.name !== "";
  const directories: Listing = [
    ...(source.parents ?? []),
    ...(own ? [[source.name, source.entry] as const] : []),
  ];
  for (const [name, entry] of directories) {
    const path = resolvePath(changes, posix.join(top, name));
    // BuildKit resets the metadata of a directory that is itself the source.
    changes.put(path, { ...options.adjust(entry), implicit: name !== source.name }, options.parent);
  }
}

/** Returns the resolved path for a file in a directory. It replaces a link of its name. */
function fileIn(changes: Changes, directory: ByteString, name: ByteString): ByteString {
  const path = posix.join(directory, name);
  return posix.join(resolvePath(changes, posix.dirname(path)), posix.basename(path));
}

function withoutExcluded(sources: readonly Source[], rules: readonly IgnoreRule[]): Source[] {
  return sources
    .filter(({ entry, name }) => entry.type === "directory" || !isIgnored(rules, name))
    .map((source) => ({ ...source, tree: withoutIgnored(source.tree, rules, source.path) }));
}

/** Returns the sources of COPY or ADD without the files that `--exclude` names. */
export async function sourcesOf(
  step: StepContext,
  instruction: Copy,
  root: SourceRoot,
): Promise<Source[]> {
  const expand = expanderOf(step.state, instruction);
  const rules = (instruction.flags.get("exclude") ?? []).map(expand).map(parseIgnoreRule);
  return withoutExcluded(await collectSources(step, instruction, root), rules);
}

async function applyCopy(step: StepContext, instruction: Copy, root: SourceRoot) {
  const expand = expanderOf(step.state, instruction);
  const changes = new Changes(await treeOf(step, step.state));
  const optionsOf = copyOptions(step, instruction, changes);
  const sources = await sourcesOf(step, instruction, root);
  const keepsParents = instruction.flags.get("parents")?.[0] === "true";
  const written = expand(instruction.destination);
  const destination = toBytes(posix.resolve("/", step.state.config.WorkingDir ?? "", written));
  const isDirectory =
    keepsParents ||
    /(?:^|\/)\.{0,2}$/.test(written) ||
    sources.some(({ entry }) => entry.type === "directory") ||
    changes.get(resolvePath(changes, destination))?.type === "directory";
  if (!isDirectory && sources.length > 1) {
    throw syntaxError(
      `cannot copy ${sources.length} files to the one file ${quote(destination)}`,
      "end the destination with / to make it a directory",
    );
  }
  for (const [index, source] of sources.entries()) {
    const options = optionsOf(source, index);
    if (keepsParents) copyParents(changes, destination, source, options);
    const target =
      isDirectory && source.entry.type !== "directory"
        ? fileIn(changes, destination, source.name)
        : resolvePath(changes, keepsParents ? posix.join(destination, source.name) : destination);
    await copyInto(changes, target, source, options);
  }
  return storeChanges(step, changes);
}

/** Runs COPY or ADD. */
export async function copyStep(step: StepContext, instruction: Copy): Promise<StepLayer> {
  const { state } = step;
  const from = instruction.flags.get("from")?.[0] || undefined;
  const origin = from === undefined ? undefined : await step.from(from);
  const copy = async () =>
    applyCopy(step, instruction, {
      tree: origin ? await treeOf(step, origin) : step.context,
      from,
    });
  if (!hasFixedSources(step, instruction, origin)) return copy();
  // These sources cannot change, so an unchanged step needs no download and no hashing.
  const { keyword, rest, heredocs, escapeCharacter } = instruction;
  const scope = [state.key, state.config.WorkingDir, [...variablesOf(state)], escapeCharacter];
  return cachedLayer(step, [keyword, rest, heredocs, origin?.key, scope], copy);
}

/** True if the sources are in a stage or an image, or have a checksum. */
export function hasFixedSources(
  { state }: StepContext,
  instruction: Copy,
  origin: StageState | undefined,
): boolean {
  if (origin !== undefined) return origin.files === undefined;
  return expanderOf(state, instruction)(instruction.flags.get("checksum")?.[0] ?? "") !== "";
}

/** Returns the change that creates a missing working directory, owned by the current user. */
export async function missingWorkingDirectory(step: StepContext): Promise<Changes | undefined> {
  const { WorkingDir = "/", User = "" } = step.state.config;
  const changes = new Changes(await treeOf(step, step.state));
  const path = resolvePath(changes, toBytes(WorkingDir));
  if (changes.get(path)?.type === "directory") return undefined;
  // The user may be created later, or exist only at run time.
  const directory = newDirectory(resolveOwner(changes, User, { orRoot: true }), nowOf(step));
  changes.put(path, directory, directory);
  return changes;
}

/** Creates the working directory for WORKDIR, unless it exists. */
export async function createWorkingDirectory(step: StepContext): Promise<StepLayer | undefined> {
  const changes = await missingWorkingDirectory(step);
  return changes && storeChanges(step, changes);
}
