import { stat } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { DeployError } from "@flotilla/deploy/internal/light";
import { checkUnitSize, readUnitBytes } from "@flotilla/deploy/internal/units";
import { messageOf } from "@flotilla/internal";
import { isValidUnitName, UnitStore } from "@flotilla/units";
import { decodeUnitFile, findUnitFiles, nodeFileSystem, ownerOfDropIn } from "@flotilla/units/node";
import { CliError } from "../../errors.js";
import { NO_FOLDER } from "./unit-folder.js";

/** A unit file that was named on the command line. */
export interface Source {
  /** The path as given, or `-` for standard input. */
  readonly path: string;
  /** Its absolute path. */
  readonly location: string;
  /** The unit's name. */
  readonly name: string;
  readonly text: string;
  /** The unit that a drop-in belongs to: foo.service for foo.service.d/10-more.conf. */
  readonly dropInOf?: string;
}

/**
 * Reads the given files, and all unit files below the given directories. A directory without any is
 * an error. `-` is standard input, which gets the name `stdinName`.
 */
export async function readSources(paths: readonly string[], stdinName: string): Promise<Source[]> {
  const sources: Source[] = [];
  for (const path of paths) {
    if (path === "-") {
      const location = `${NO_FOLDER}/${stdinName}`;
      sources.push(withOwner({ path, location, name: stdinName, text: await readStdin() }));
      continue;
    }
    const files = (await isFolder(path)) ? findUnitFiles(path) : [path];
    if (files.length === 0) {
      const hint =
        "unit file names end in a type suffix, as in web.service; symbolic links are skipped";
      throw new CliError(`there are no unit files in ${path}`, { hint, exitCode: 2 });
    }
    for (const file of files) {
      const location = resolve(file);
      const text = read(file);
      sources.push(withOwner({ path: file, location, name: basename(file), text }));
    }
  }
  return sources;
}

/** Sets `dropInOf` if the source is a drop-in. */
function withOwner(source: Source): Source {
  const owner = ownerOfDropIn(source.location);
  return owner === undefined ? source : { ...source, dropInOf: owner };
}

async function isFolder(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch {
    // The later read reports the error.
    return false;
  }
}

function read(path: string): string {
  try {
    return decodeUnitFile(readUnitBytes(path));
  } catch (cause) {
    if (DeployError.is(cause)) throw cause;
    throw new CliError(`cannot read ${path}: ${messageOf(cause)}`, {
      cause,
      hint: hintOfName(path),
      exitCode: 2,
    });
  }
}

/** Returns a hint for a user who gave a unit name instead of a path. */
function hintOfName(text: string): string | undefined {
  const name = [text, `${text}.service`].find(isValidUnitName);
  const { path } = name ? new UnitStore({ fileSystem: nodeFileSystem() }).load(name) : {};
  return path && `give the unit's file name: ${path}`;
}

async function readStdin(): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    size += chunk.length;
    checkUnitSize("standard input", size);
    chunks.push(chunk);
  }
  return decodeUnitFile(Buffer.concat(chunks));
}
