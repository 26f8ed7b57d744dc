// Projects that follow a branch of a Git repository.
import type { Consequence } from "./consequences.js";

/** The limits of a followed repository. */
export const GIT_LIMITS = {
  /** The shortest, the default and the longest time between two polls, in milliseconds. */
  intervalMinMs: 5_000,
  intervalDefaultMs: 60_000,
  intervalMaxMs: 86_400_000,
  /** The time for a poll, for the download of a commit, and for its deployment with its builds. */
  pollMs: 30_000,
  fetchMs: 300_000,
  deployMs: 3_600_000,
  /** The size of one commit, as it is downloaded and as it is checked out. */
  bytes: 268_435_456,
  /** The number of its files. */
  files: 50_000,
  /** The size of the stored variables, with their names. */
  variablesBytes: 65_536,
} as const;

/**
 * The credential that deploys the commits. `project` is limited to the project. `cluster` is the role
 * `deploy` without a limit, with which anyone who can push to the branch controls the machines.
 */
export type GitAccess = "project" | "cluster";

/** Makes a project follow a branch, or changes the given settings of one that does. */
export interface PutGitFollow {
  /** `https://HOST/PATH`, `ssh://USER@HOST:PORT/PATH` or `USER@HOST:PATH`, without a password. Required at first. */
  readonly url?: string;
  /** Default: the repository's default branch at the first contact. */
  readonly branch?: string;
  /** The directory of the Compose file or the units, relative to the repository's root. Default: `.`. */
  readonly directory?: string;
  /** The time between two polls, in milliseconds. Default: 60,000. */
  readonly intervalMs?: number;
  /** The password for HTTPS, as `TOKEN` or `USER:TOKEN`. It is never returned. Null or another host removes it. */
  readonly token?: string | null;
  /** PEM certificates that are trusted for HTTPS instead of the system's. Null removes them. */
  readonly ca?: string | null;
  /** The fingerprint (`SHA256:…`) that the SSH host key must have. Default: that of the first contact. */
  readonly hostKey?: string;
  /** Sets variables for interpolation, or removes those that are null. Their values are never returned. */
  readonly variables?: Readonly<Record<string, string | null>>;
  /** Only an admin may choose `cluster`, or change the settings of a project that has it. Default: `project`. */
  readonly access?: GitAccess;
}

/** A commit of the followed branch. */
export interface GitCommit {
  /** Its full hexadecimal ID. */
  readonly id: string;
  /** The first line of its message. It is known once the commit has been fetched. */
  readonly subject?: string;
  /** When the cluster first saw it or, for the deployed one, deployed it. Milliseconds since the epoch. */
  readonly at: number;
}

/**
 * - `pending`: a check is due or running.
 * - `deploying`: the newest commit is being fetched or deployed.
 * - `current`: the project has the content of the newest commit.
 * - `unreachable`: the branch cannot be read. Polls continue.
 * - `waiting`: the newest commit has consequences that must be accepted.
 * - `failed`: the newest commit has failed, and is not tried again unless a check asks for that.
 * - `paused`: nothing is polled or deployed until the project is resumed.
 */
export type GitState =
  "pending" | "deploying" | "current" | "unreachable" | "waiting" | "failed" | "paused";

/** Why a project does not have its newest commit. */
export interface GitObstacle {
  /**
   * With `unreachable`: `no-access`, `host-key`, `no-branch`, `no-git` or `no-connection`. With `paused`: `user`,
   * `manual-change` or `restored`. With `waiting`: `consequences`. With `failed`: `too-large`, `no-project`,
   * `not-allowed` or `deployment`. Later releases may add others.
   */
  readonly reason: string;
  /** A text for people. It may quote the repository and its server. */
  readonly message: string;
  /** The way out, usually with a command. */
  readonly hint?: string;
  /** Present with `waiting`. */
  readonly consequences?: readonly Consequence[];
}

/** A project that follows a branch. */
export interface GitFollow {
  readonly project: string;
  readonly url: string;
  /** Absent until the first contact, if the request named none. */
  readonly branch?: string;
  readonly directory: string;
  readonly intervalMs: number;
  readonly access: GitAccess;
  /** For SSH: the public key that the repository must let read, as a line of `authorized_keys`. */
  readonly deployKey?: string;
  /** For SSH: the fingerprint of the pinned host key. */
  readonly hostKey?: string;
  readonly hasToken: boolean;
  /** The names of the stored variables, sorted. */
  readonly variables: readonly string[];
  readonly state: GitState;
  /** Present if the state is `unreachable`, `waiting`, `failed` or `paused`. */
  readonly obstacle?: GitObstacle;
  /** The last commit that was deployed, or that was found to change nothing. */
  readonly deployed?: GitCommit;
  /** The head of the branch at the last successful poll. */
  readonly newest?: GitCommit;
  /** The Compose file or the folder of units, relative to the repository's root. Known after a fetch. */
  readonly file?: string;
  /** `file` is a folder of units. */
  readonly isFolder?: boolean;
}

/** Accepts the consequences of a commit that waits. */
export interface PostGitAccept {
  /** The ID of that commit, or at least its first 7 digits. The acceptance applies to no other. */
  readonly commit: string;
  /** The consequences, by name or code. It must cover all that the commit waits for. */
  readonly accept: readonly string[];
}

/**
 * Routes for projects that follow Git. `:name` is the project. Each change responds at once. If it starts a
 * check, the state is `pending` or `deploying` until that has ended.
 */
export interface GitRoutes {
  /** Lists the projects that follow a branch, sorted by name. */
  "GET /flotilla/v1/git": { role: "read"; gives: GitFollow[] };
  /** Returns what a project follows; 404 if it follows nothing. */
  "GET /flotilla/v1/git/:name": { role: "read"; gives: GitFollow };
  /** Makes a project follow a branch, or changes its settings, and starts a check. A paused one stays paused. */
  "PUT /flotilla/v1/git/:name": { role: "deploy"; takes: PutGitFollow; gives: GitFollow };
  /** Stops following, and deletes the key, the token and the variables. The project keeps running. */
  "DELETE /flotilla/v1/git/:name": { role: "deploy"; gives: null };
  /** Pauses following. A deployment that the cluster has accepted continues. */
  "POST /flotilla/v1/git/:name/pause": { role: "deploy"; gives: GitFollow };
  /** Resumes following, and deploys the newest commit over any manual change. */
  "POST /flotilla/v1/git/:name/resume": { role: "deploy"; gives: GitFollow };
  /** Polls now, and tries a commit that has failed or waits once more; 409 if following is paused. */
  "POST /flotilla/v1/git/:name/check": { role: "deploy"; gives: GitFollow };
  /** Deploys the commit that waits; 409 if another one waits, or none. */
  "POST /flotilla/v1/git/:name/accept": { role: "deploy"; takes: PostGitAccept; gives: GitFollow };
}
