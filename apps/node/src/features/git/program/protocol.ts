// The input and the output of the program that deploys a commit. Each is JSON.
import type { GitObstacle, SourceFile, SourceInfo } from "@flotilla/client";
import { printable } from "@flotilla/internal";

/** `git.sh` puts the commit here. */
export const REPOSITORY = "/.flotilla/checkout";

/** How a project was deployed without Git: from where, with which options, and with which files. */
export interface EarlierFiles {
  /** Absent for a new project. A folder has only its `directory`. */
  readonly origin?: (Pick<SourceInfo, "directory"> & Partial<SourceInfo>) | undefined;
  readonly files: readonly SourceFile[];
}

/** The program's standard input. */
export interface Job {
  readonly project: string;
  /** The project's directory in the repository. */
  readonly directory: string;
  readonly variables: Readonly<Record<string, string>>;
  readonly earlier: EarlierFiles;
  /** For a folder that a user has deployed: the variables from each container's env files, by its file's name. */
  readonly containerVariables?: Readonly<Record<string, readonly [string, string][]>>;
  /** `earlier` is a whole source, so the commit is expected to have some of its files. */
  readonly isSource: boolean;
  /** The project has been deployed, and never from this repository. */
  readonly isTakeover: boolean;
  readonly accepted: { readonly commit: string; readonly names: readonly string[] } | undefined;
  /** The digest of the inputs of the last outcome. */
  readonly lastInputs: string | undefined;
}

/** The last line of the program's standard output. */
export interface Report {
  /** `same` means that the inputs have the digest `lastInputs`, so nothing was done. */
  readonly state: "same" | "current" | "waiting" | "failed";
  readonly obstacle?: GitObstacle;
  readonly inputs?: string;
  readonly file?: string;
  readonly isFolder?: boolean;
  /** The earlier files that later commits are to get too. Present once a deployment was attempted. */
  readonly kept?: readonly SourceFile[];
}

/** Reads the line with which `git.sh` describes the commit that it has fetched. */
export function readCommit(text: string): { id: string; subject: string } | undefined {
  const [, id, subject = ""] = /^commit ([\da-f]{40,64}) (.*)/.exec(text) ?? [];
  if (id === undefined) return undefined;
  return { id, subject: printable(subject.trim()).slice(0, 200).toWellFormed() };
}
