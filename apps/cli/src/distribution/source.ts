import { createHash } from "node:crypto";
import { createReadStream, existsSync, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { NODE_MAJOR } from "@flotilla/internal/node-version";
import { CliError } from "../errors.js";
import { buildArchive, packProgram } from "./archive.js";
import { downloadNode } from "./node-download.js";

/** A way to get Flotilla for one CPU. */
export interface Source {
  /** For the plan. */
  readonly description: string;
  /** Returns the archive that includes Node. */
  load(): Promise<Buffer>;
}

/** The options that choose a source. */
export interface SourceOptions {
  readonly archive?: readonly string[];
  readonly nodeMirror: string;
}

const BUILD = "npm run package -- --with-node builds one";

/** Chooses one of the given archives, or else this command's own installation. */
export function chooseSource(architecture: string, options: SourceOptions): Source {
  if (options.archive !== undefined) return fromArchive(architecture, options.archive);
  const root = ownPackage();
  const hasNode = architecture === process.arch && existsSync(join(root, "node"));
  const origin = hasNode ? "" : `, with Node ${NODE_MAJOR} from ${options.nodeMirror}`;
  return {
    description: `Flotilla ${versionOf(root)} from this computer${origin}`,
    load: async () =>
      buildArchive(
        root,
        hasNode ? undefined : await downloadNode(options.nodeMirror, architecture),
      ),
  };
}

/**
 * Returns the version of a release of these sources. Builds of different commits have the same version
 * number, so it ends with a digest of the files, as semantic versioning's build metadata.
 */
export async function releaseVersion({ archive }: SourceOptions): Promise<string> {
  const names = archive?.map((file) => /^flotilla-([^+]+)-linux-/.exec(basename(file))?.[1]);
  const [version, other] = new Set(names ?? [versionOf(ownPackage())]);
  if (version === undefined || other !== undefined || names?.includes(undefined)) {
    const message =
      "--archive: all must be named flotilla-VERSION-linux-ARCH.tar.gz, with one version";
    throw new CliError(message, { hint: BUILD, exitCode: 2 });
  }
  const hash = createHash("sha256");
  for (const file of archive?.toSorted() ?? [undefined]) {
    const content = file === undefined ? packProgram(ownPackage()) : createReadStream(file);
    for await (const chunk of content) hash.update(chunk);
  }
  return `${version}+${hash.digest("hex").slice(0, 12)}`;
}

function versionOf(root: string): string {
  return JSON.parse(readFileSync(join(root, "package.json"), "utf8")).version;
}

function fromArchive(architecture: string, files: readonly string[]): Source {
  const cpuOf = (file: string): string | undefined => /-linux-(\w+)\.tar\.gz$/.exec(file)?.[1];
  const file = files.find((each) => (cpuOf(each) ?? architecture) === architecture);
  if (file === undefined) {
    const hint = `give flotilla-VERSION-linux-${architecture}.tar.gz`;
    throw new CliError(`--archive: none is for linux-${architecture}`, { hint, exitCode: 2 });
  }
  if (!existsSync(file)) {
    throw new CliError(`--archive: ${file} does not exist`, { hint: BUILD, exitCode: 2 });
  }
  return { description: basename(file), load: () => readFile(file) };
}

/** The npm package and the archive both have the CLI in `dist/node_modules/@flotilla/cli`. */
function ownPackage(): string {
  const cli = dirname(createRequire(import.meta.url).resolve("@flotilla/cli/package.json"));
  const root = join(cli, "../../../..");
  if (existsSync(join(root, "dist/node_modules/@flotilla/node"))) return root;
  throw new CliError("this flotilla is not an installed package, so it cannot copy itself", {
    hint: `give --archive FILE; ${BUILD}`,
    exitCode: 2,
  });
}
