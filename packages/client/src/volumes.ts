import type { IncomingMessage } from "node:http";
import type { ProjectPaths } from "./api/paths.js";
import type {
  BackupQuery,
  DockerWriter,
  ImportDirectory,
  MachinePath,
  MoveResult,
  OwnPaths,
  PathIdentity,
  PostDockerVolumes,
  PostDockerWriters,
  PostImport,
  PostMove,
  PostRelocation,
  PostUploadWrites,
  PromoteQuery,
  Promotion,
  PutVolume,
  RemoveVolumeQuery,
  RestoreQuery,
  UploadWrites,
  VolumeInfo,
  VolumeSnapshot,
  VolumesQuery,
} from "./api/volumes.js";
import { type CallOptions, call } from "./call.js";
import type { Connection } from "./connection.js";
import { readOutcome } from "./images.js";
import { pathOf } from "./path.js";

/** The machine that has the volume may be slow to respond. */
const BACKUP_MS = 30_000;
/** A machine has two minutes to hash the files that its containers have written. */
const UPLOAD_WRITES_MS = 150_000;

/** Calls for volumes, and for units that stay with their data. */
export class VolumeClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Lists all copies of all volumes. */
  list({ sizes, ...options }: VolumesQuery & CallOptions = {}): Promise<VolumeInfo[]> {
    const query = sizes ? { sizes } : {};
    return call(this.#connection, "GET /flotilla/v1/volumes", { ...options, query });
  }

  /** Creates an empty volume, unless it exists. */
  async create(name: string, { signal, ...body }: PutVolume & CallOptions = {}): Promise<void> {
    const input = { ...(signal && { signal }), parameters: { name }, body };
    await call(this.#connection, "PUT /flotilla/v1/volumes/:name", input);
  }

  /** Makes a machine's own file or directory the volume. Rejects if the volume has other data. */
  link(name: string, body: MachinePath, options?: CallOptions): Promise<MoveResult> {
    return this.#move(pathOf("POST /flotilla/v1/volumes/:name/link", { name }), body, options);
  }

  /** Moves a volume's data to or from a path of its machine. */
  relocate(name: string, body: PostRelocation, options?: CallOptions): Promise<MoveResult> {
    return this.#move(pathOf("POST /flotilla/v1/volumes/:name/relocate", { name }), body, options);
  }

  /** Returns the place in which a program on a machine can prepare a volume. */
  importDirectory(machine: string, options: CallOptions = {}): Promise<ImportDirectory> {
    const input = { ...options, parameters: { machine } };
    return call(this.#connection, "GET /flotilla/v1/import-directories/:machine", input);
  }

  /** Turns a prepared directory into the volume. Earlier data stays as an orphaned copy. */
  import(name: string, body: PostImport, options?: CallOptions): Promise<MoveResult> {
    return this.#move(pathOf("POST /flotilla/v1/volumes/:name/import", { name }), body, options);
  }

  /** Records that Docker has taken over a volume's data, so that no backup of it counts as complete. */
  async markOutdated(name: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { name } };
    await call(this.#connection, "POST /flotilla/v1/volumes/:name/outdate", input);
  }

  /** Returns the treatments of a project's local paths, and the edits of those in place. */
  projectPaths(name: string, options: CallOptions = {}): Promise<ProjectPaths> {
    const input = { ...options, parameters: { name } };
    return call(this.#connection, "GET /flotilla/v1/projects/:name/paths", input);
  }

  /** Identifies a file or directory of a machine. */
  identify(body: MachinePath, options: CallOptions = {}): Promise<PathIdentity> {
    return call(this.#connection, "POST /flotilla/v1/path-identity", { ...options, body });
  }

  /** Returns those of these volumes that a machine's Docker has. */
  inDocker(body: PostDockerVolumes, options: CallOptions = {}): Promise<string[]> {
    return call(this.#connection, "POST /flotilla/v1/docker-volumes", { ...options, body });
  }

  /** Lists the project's containers in a machine's Docker that write to these paths. */
  dockerWriters(body: PostDockerWriters, options: CallOptions = {}): Promise<DockerWriter[]> {
    return call(this.#connection, "POST /flotilla/v1/docker-writers", { ...options, body });
  }

  /** Lists the files that containers have written to their copies of uploads on a machine. */
  uploadWrites(body: PostUploadWrites, options: CallOptions = {}): Promise<UploadWrites[]> {
    const input = { ...options, body, timeoutMs: UPLOAD_WRITES_MS };
    return call(this.#connection, "POST /flotilla/v1/upload-writes", input);
  }

  /** Rejects with `project-conflict` if a project would begin to write to another's own directory. */
  async checkOwnPaths(body: OwnPaths, options: CallOptions = {}): Promise<void> {
    await call(this.#connection, "POST /flotilla/v1/own-paths/check", { ...options, body });
  }

  /** Deletes a volume and its data. Rejects with `volume-conflict` while a unit uses it. */
  async remove(
    name: string,
    { signal, ...query }: RemoveVolumeQuery & CallOptions = {},
  ): Promise<void> {
    const input = { ...(signal && { signal }), parameters: { name }, query };
    await call(this.#connection, "DELETE /flotilla/v1/volumes/:name", input);
  }

  /** Returns a volume as a tar archive. The stream fails if the archive is incomplete. */
  backup(
    name: string,
    { signal, ...query }: BackupQuery & CallOptions = {},
  ): Promise<IncomingMessage> {
    const path = pathOf("GET /flotilla/v1/volumes/:name/archive", { name }, query);
    return this.#connection.open({ method: "GET", path, signal, timeoutMs: BACKUP_MS });
  }

  /** Creates a volume from a tar archive. Without `replace`, it rejects if the volume has data. */
  async restore(
    name: string,
    archive: AsyncIterable<Uint8Array>,
    { signal, ...query }: RestoreQuery & CallOptions = {},
  ): Promise<MoveResult> {
    const path = pathOf("POST /flotilla/v1/volumes/:name/restore", { name }, query);
    return readOutcome(
      await this.#connection.open({ method: "POST", path, signal, upload: archive }),
    );
  }

  /** Moves a volume with its units, and resolves after the switch. Aborting does not stop the move. */
  move(name: string, body: PostMove, options?: CallOptions): Promise<MoveResult> {
    return this.#move(pathOf("POST /flotilla/v1/volumes/:name/move", { name }), body, options);
  }

  /** Moves a unit that its data ties to a machine, in the same way. */
  moveUnit(name: string, body: PostMove, options?: CallOptions): Promise<MoveResult> {
    return this.#move(pathOf("POST /flotilla/v1/units/:name/move", { name }), body, options);
  }

  /** Promotes a volume's standby, and loses the writes that it lacks. */
  async promote(
    name: string,
    { signal, ...query }: PromoteQuery & CallOptions = {},
  ): Promise<Promotion> {
    const path = pathOf("POST /flotilla/v1/volumes/:name/promote", { name }, query);
    return readOutcome(await this.#connection.open({ method: "POST", path, signal }));
  }

  /** Lists the snapshots on the machines that are up, oldest first. */
  snapshots(options: CallOptions = {}): Promise<VolumeSnapshot[]> {
    return call(this.#connection, "GET /flotilla/v1/volume-snapshots", options);
  }

  /** Captures a volume, and the other volumes with snapshots that its units use. */
  async createSnapshot(name: string, { signal }: CallOptions = {}): Promise<VolumeSnapshot> {
    const path = pathOf("POST /flotilla/v1/volumes/:name/snapshots", { name });
    return readOutcome(await this.#connection.open({ method: "POST", path, signal }));
  }

  /** Restarts the units of a snapshot's volumes on its data. The present copies become orphaned. */
  restoreSnapshot(id: string, options?: CallOptions): Promise<MoveResult> {
    const path = pathOf("POST /flotilla/v1/volume-snapshots/:id/restore", { id });
    return this.#move(path, {}, options);
  }

  /** Deletes a snapshot. */
  async removeSnapshot(id: string, options: CallOptions = {}): Promise<void> {
    const input = { ...options, parameters: { id } };
    await call(this.#connection, "DELETE /flotilla/v1/volume-snapshots/:id", input);
  }

  async #move(path: string, body: object, { signal }: CallOptions = {}): Promise<MoveResult> {
    return readOutcome(await this.#connection.open({ method: "POST", path, body, signal }));
  }
}
