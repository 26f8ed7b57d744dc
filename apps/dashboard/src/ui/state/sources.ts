import type { ProjectSource, SourceFile } from "@flotilla/client";

/** A file that a project was deployed from. */
export interface ProjectFile {
  /** Its path, relative to the project directory if it is inside that. */
  readonly name: string;
  /** It is a top-level Compose file. The others may hold secrets. */
  readonly isCompose: boolean;
  /** Absent if the file is binary, or was too large to keep. */
  readonly text: string | undefined;
  /** The bytes in base64, if they are kept. */
  readonly content: string | undefined;
}

/** A file that differs between two sources. One side is absent if it was added or removed. */
export interface FileChange {
  readonly name: string;
  readonly isCompose: boolean;
  readonly before: ProjectFile | undefined;
  readonly after: ProjectFile | undefined;
}

/** Returns a source's files: first the Compose files in merge order, and then the others. */
export function filesOf({ directory, composeFiles, files }: ProjectSource): ProjectFile[] {
  const inside = directory.endsWith("/") ? directory : `${directory}/`;
  const nameOf = (path: string): string => {
    if (path === "-") return "standard input";
    return path.startsWith(inside) ? path.slice(inside.length) : path;
  };
  const rankOf = ({ path }: SourceFile): number =>
    composeFiles.includes(path) ? composeFiles.indexOf(path) : composeFiles.length;

  return files
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .map(({ path, content }) => ({
      name: nameOf(path),
      isCompose: composeFiles.includes(path),
      text: content === undefined ? undefined : decodeText(content),
      content,
    }));
}

/** Pairs the files of two sources by name, and returns those that differ. */
export function changedFiles(
  from: readonly ProjectFile[],
  to: readonly ProjectFile[],
): FileChange[] {
  const names = new Set([...to, ...from].map(({ name }) => name));
  return [...names].flatMap((name) => {
    const before = from.find((file) => file.name === name);
    const after = to.find((file) => file.name === name);
    if (before && after && before.content === after.content) return [];
    return { name, isCompose: (after ?? before)?.isCompose ?? false, before, after };
  });
}

function decodeText(base64: string): string | undefined {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  if (bytes.includes(0)) return undefined;
  return new TextDecoder().decode(bytes);
}
