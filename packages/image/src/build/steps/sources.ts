import { posix } from "node:path";
import { unescape as unescapeUrl } from "node:querystring";
import { ImageError } from "../../errors.js";
import { type ByteString, toBytes } from "../../system/bytes.js";
import { quote, syntaxError } from "../dockerfile/errors.js";
import { expandHeredoc } from "../dockerfile/expand.js";
import type { InstructionOf } from "../dockerfile/instructions.js";
import type { Heredoc } from "../dockerfile/statements.js";
import { isArchive, readArchive, readDecompressed } from "../files/archive.js";
import type { Listing } from "../files/content.js";
import { glob, isPattern, relativePath } from "../files/glob.js";
import { EMPTY_TREE, type Entry, ROOT, resolvePath, type Tree } from "../files/tree.js";
import { loadOnce, nowOf, type StepContext } from "../session.js";
import { expanderOf, variablesOf } from "../stage-state.js";
import { download, parseSourceUrl } from "./download.js";

/** One file or directory to copy. */
export interface Source {
  readonly tree: Tree;
  /** The resolved path in `tree`. */
  readonly path: ByteString;
  readonly entry: Entry;
  /** Its name inside a destination directory. With `--parents`, a relative path. */
  readonly name: ByteString;
  /** With `--parents`, the directories that `name` leads through, by relative path. */
  readonly parents?: Listing;
  /** The tree is the content of an archive. */
  readonly isArchive?: boolean;
}

/** The tree that COPY or a mount reads, with its description for errors. */
export interface SourceRoot {
  readonly tree: Tree;
  /** The value of `--from`. Undefined for the build context. */
  readonly from: string | undefined;
}

/** Returns the error for a source that does not exist. */
export function missingSource({ from }: SourceRoot, path: string): ImageError {
  if (from !== undefined) {
    return new ImageError("build-failed", `${quote(path)} does not exist in ${quote(from)}`, {
      hint: "paths are relative to that stage's root, not to its WORKDIR",
    });
  }
  return new ImageError("invalid-context", `${quote(path)} is not in the build context`, {
    hint: "check the path and .dockerignore; paths and symbolic links cannot leave the context",
  });
}

function findPaths(root: SourceRoot, pattern: string, keepsParents: boolean): Source[] {
  const { tree } = root;
  const literal = `/${toBytes(relativePath(pattern))}`;
  const hasWildcards = isPattern(pattern) && tree.get(resolvePath(tree, literal)) === undefined;
  // In `--parents`, `/./` marks the directory from which parents are kept.
  const depth = relativePath(/^(.*?)\/\.\//.exec(pattern)?.[1] ?? "").match(/[^/]+/g)?.length ?? 0;
  return (hasWildcards ? glob(tree, pattern, keepsParents) : [literal]).flatMap((match) => {
    const path = resolvePath(tree, match);
    const entry = tree.get(path);
    if (entry === undefined && hasWildcards) return [];
    if (entry === undefined) throw missingSource(root, pattern);
    const names = match.split("/");
    const first = keepsParents ? depth + 1 : names.length - 1;
    const parents: Listing = names.slice(first, -1).map((_, index) => {
      const prefix = names.slice(0, first + index + 1);
      return [prefix.slice(first).join("/"), tree.get(resolvePath(tree, prefix.join("/")))!];
    });
    return { tree, path, entry, name: names.slice(first).join("/"), parents };
  });
}

function standalone(entry: Entry, name: string): Source {
  return { tree: EMPTY_TREE, path: "/", entry, name: toBytes(name) };
}

async function heredocSource(step: StepContext, heredoc: Heredoc): Promise<Source> {
  const { content, expands, name } = heredoc;
  const text = expands ? expandHeredoc(content, variablesOf(step.state)) : content;
  const stored = await step.spool.add([Buffer.from(text)]);
  return standalone({ type: "file", mode: 0o644, ...ROOT, mtime: nowOf(step), ...stored }, name);
}

async function unpacked({ spool, pacer }: StepContext, source: Source): Promise<Source> {
  if (source.entry.type !== "file" || !(await isArchive(source.entry))) return source;
  const tree = await readArchive(readDecompressed(source.entry), spool, pacer);
  return { tree, path: "/", entry: tree.get("/")!, name: "", isArchive: true };
}

/** Expands wildcards, downloads URLs and unpacks archives for COPY or ADD. */
export async function collectSources(
  step: StepContext,
  instruction: InstructionOf<"COPY" | "ADD">,
  root: SourceRoot,
): Promise<Source[]> {
  const { keyword, flags } = instruction;
  const expand = expanderOf(step.state, instruction);
  const checksum = expand(flags.get("checksum")?.[0] ?? "");
  const unpack = flags.get("unpack")?.[0];
  const sources: Source[] = [];
  for (const word of instruction.sources) {
    const text = typeof word === "string" ? expand(word) : "";
    const url = parseSourceUrl(text);
    if (checksum !== "" && (url === undefined || instruction.sources.length > 1)) {
      throw syntaxError("--checksum needs exactly one source, which is a URL");
    }
    if (typeof word !== "string") {
      sources.push(await heredocSource(step, word));
    } else if (url !== undefined) {
      if (keyword === "COPY") throw syntaxError("COPY cannot download a URL", "use ADD");
      const name = posix.basename(posix.resolve("/", unescapeUrl(url.pathname))) || "__unnamed__";
      const load = () => download(step, url, checksum);
      const file = standalone(await loadOnce(step.downloads, `${checksum} ${url}`, load), name);
      sources.push(unpack === "true" ? await unpacked(step, file) : file);
    } else {
      for (const source of findPaths(root, text, flags.get("parents")?.[0] === "true")) {
        sources.push(
          keyword === "ADD" && unpack !== "false" ? await unpacked(step, source) : source,
        );
      }
    }
  }
  return sources;
}
