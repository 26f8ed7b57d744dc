import type { GitFollow, PostGitAccept, PutGitFollow } from "./api/git.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** Storing a key may wait for the cluster key to reach a second manager. */
const WRITE_MS = 30_000;

/** Calls for projects that follow a branch of a Git repository. */
export class GitClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Lists the projects that follow a branch. */
  list(options: CallOptions = {}): Promise<GitFollow[]> {
    return call(this.connection, "GET /flotilla/v1/git", options);
  }

  /** Returns what a project follows, and its state. */
  get(name: string, options: CallOptions = {}): Promise<GitFollow> {
    const input = { ...options, parameters: { name } };
    return call(this.connection, "GET /flotilla/v1/git/:name", input);
  }

  /** Makes a project follow a branch, or changes the given settings. */
  follow(name: string, body: PutGitFollow, options: CallOptions = {}): Promise<GitFollow> {
    const input = { ...options, parameters: { name }, body, timeoutMs: WRITE_MS };
    return call(this.connection, "PUT /flotilla/v1/git/:name", input);
  }

  /** Stops following. The project keeps running. */
  async unfollow(name: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name } };
    await call(this.connection, "DELETE /flotilla/v1/git/:name", input);
  }

  /** Pauses following. */
  pause(name: string, options: CallOptions = {}): Promise<GitFollow> {
    const input = { ...options, parameters: { name } };
    return call(this.connection, "POST /flotilla/v1/git/:name/pause", input);
  }

  /** Resumes following, and deploys the newest commit over any manual change. */
  resume(name: string, options: CallOptions = {}): Promise<GitFollow> {
    const input = { ...options, parameters: { name } };
    return call(this.connection, "POST /flotilla/v1/git/:name/resume", input);
  }

  /** Starts a poll, which also tries a failed commit once more. It does not wait for the result. */
  check(name: string, options: CallOptions = {}): Promise<GitFollow> {
    const input = { ...options, parameters: { name } };
    return call(this.connection, "POST /flotilla/v1/git/:name/check", input);
  }

  /** Accepts the consequences of the commit that waits, which is then deployed. */
  accept(name: string, body: PostGitAccept, options: CallOptions = {}): Promise<GitFollow> {
    const input = { ...options, parameters: { name }, body };
    return call(this.connection, "POST /flotilla/v1/git/:name/accept", input);
  }
}
