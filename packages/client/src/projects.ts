import type {
  PostDeployment,
  PostProjectCheck,
  PostProjectGrants,
  PostProjectRollback,
  ProjectCheck,
  ProjectDetail,
  ProjectInfo,
  ProjectRevision,
  ProjectRollback,
  RevisionFile,
  RevisionsQuery,
} from "./api/projects.js";
import type { ProjectSource, SourceQuery } from "./api/sources.js";
import type { Warning } from "./api/warnings.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";

/** A rollback checks the images of all services before it responds, in milliseconds. */
const ROLLBACK_MS = 600_000;

/** Calls for projects. */
export class ProjectClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Lists the projects of Compose files and, with `folders`, those of folders of units. */
  list(options: CallOptions & { readonly folders?: boolean } = {}): Promise<ProjectInfo[]> {
    const { folders, ...rest } = options;
    const input = { ...rest, query: { ...(folders && { folders }) } };
    return call(this.connection, "GET /flotilla/v1/projects", input);
  }

  /** Returns a project and the resources that it owns. */
  get(name: string, options: CallOptions = {}): Promise<ProjectDetail> {
    const input = { ...options, parameters: { name } };
    return call(this.connection, "GET /flotilla/v1/projects/:name", input);
  }

  /** Creates a project, unless it exists. */
  create(name: string, options: CallOptions = {}): Promise<ProjectDetail> {
    const input = { ...options, parameters: { name } };
    return call(this.connection, "PUT /flotilla/v1/projects/:name", input);
  }

  /** Removes a project that has no units. Its volumes and secrets stay. */
  async remove(name: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name } };
    await call(this.connection, "DELETE /flotilla/v1/projects/:name", input);
  }

  /** Changes a project's grants and limits. */
  changeGrants(
    name: string,
    body: PostProjectGrants,
    options: CallOptions = {},
  ): Promise<ProjectDetail> {
    const input = { ...options, parameters: { name }, body };
    return call(this.connection, "POST /flotilla/v1/projects/:name/grants", input);
  }

  /** Returns warnings about shared resources. Rejects if another project has one of the names. */
  async checkResources(
    name: string,
    body: PostDeployment,
    options: CallOptions = {},
  ): Promise<Warning[]> {
    const input = { ...options, parameters: { name }, body };
    const route = "POST /flotilla/v1/projects/:name/resources/check";
    return (await call(this.connection, route, input)).warnings;
  }

  /** Gives a project the free resources that it defines, without a deployment. */
  async addResources(name: string, body: PostDeployment, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name }, body };
    await call(this.connection, "POST /flotilla/v1/projects/:name/resources", input);
  }

  /** Lists the lines of unit files that the caller may not deploy. It changes nothing. */
  check(name: string, body: PostProjectCheck, options: CallOptions = {}): Promise<ProjectCheck> {
    const input = { ...options, parameters: { name }, body };
    return call(this.connection, "POST /flotilla/v1/projects/:name/check", input);
  }

  /** Lists the kept revisions, oldest first. */
  revisions(name: string, options: CallOptions & RevisionsQuery = {}): Promise<ProjectRevision[]> {
    const { brief, versions, ...rest } = options;
    const query = { ...(brief && { brief }), ...(versions && { versions }) };
    const input = { ...rest, parameters: { name }, query };
    return call(this.connection, "GET /flotilla/v1/projects/:name/revisions", input);
  }

  /** Returns the unit files of a kept revision. */
  revisionFiles(
    name: string,
    revision: number,
    options: CallOptions = {},
  ): Promise<RevisionFile[]> {
    const input = { ...options, parameters: { name, revision: `${revision}` } };
    return call(
      this.connection,
      "GET /flotilla/v1/projects/:name/revisions/:revision/files",
      input,
    );
  }

  /** Returns the files that a project was deployed from. Only an admin may read them. */
  source(name: string, query: SourceQuery = {}, options: CallOptions = {}): Promise<ProjectSource> {
    const input = { ...options, parameters: { name }, query };
    return call(this.connection, "GET /flotilla/v1/projects/:name/source", input);
  }

  /** Restores all services of a revision. The rollouts continue after the response. */
  rollback(
    name: string,
    body: PostProjectRollback = {},
    options: CallOptions = {},
  ): Promise<ProjectRollback> {
    const input = { ...options, parameters: { name }, body, timeoutMs: ROLLBACK_MS };
    return call(this.connection, "POST /flotilla/v1/projects/:name/rollback", input);
  }

  /** Deletes the checkpoint of a revision. */
  async removeCheckpoint(name: string, revision: number, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name, revision: `${revision}` } };
    await call(this.connection, "DELETE /flotilla/v1/projects/:name/checkpoints/:revision", input);
  }
}
