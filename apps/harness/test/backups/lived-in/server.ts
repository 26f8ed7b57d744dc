import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { shellProject } from "../../compose/project.js";
import { BUSYBOX, type NetworkCluster } from "../../network/cluster.js";
import { passwordFile } from "../support.js";
import { HostProgram } from "./host-program.js";
import { Ledger, linesAt } from "./ledger.js";

/** Two projects write to this folder. */
export const MEDIA = "/mnt/media";
/** A link to a folder of the data disk. */
export const ARCHIVE = "/mnt/archive";
const ON_DISK = "/mnt/disk/archive";
/** The number of backups that the policy keeps. */
export const BACKUPS_KEPT = 2;

const DOWNLOADS = `for n in $(seq 3000); do
  id=download-$(cat /proc/sys/kernel/random/uuid)
  echo $id >/media/$id && echo $id >>/log/downloads; sleep 0.5
done`;

const service = (more: object) => ({
  image: BUSYBOX,
  init: true,
  restart: "always",
  deploy: { update_config: { monitor: "500ms" } },
  ...more,
});

const photos = (version: number) => ({
  "x-flotilla": { checkpoints: 2 },
  services: {
    web: service({
      command: "sleep 1d",
      environment: { VERSION: `${version}` },
      volumes: ["./library:/library", "./notes:/notes", `${MEDIA}:/media`, `${ARCHIVE}:/archive`],
    }),
  },
});

/** A server with the project `photos`, backups, and the neighbours that use the same files. */
export class Server {
  readonly cluster: NetworkCluster;
  readonly ledger: Ledger;
  readonly app: ReturnType<typeof shellProject>;
  /** The real paths of the data that only `photos` and the host program write to. */
  readonly ownPaths: string[];
  readonly #downloader: ReturnType<typeof shellProject>;
  readonly #host: HostProgram;
  readonly #repository: string;
  readonly #password: string;
  #version = 1;
  #downloads = 0;

  constructor(cluster: NetworkCluster, random: () => number) {
    this.cluster = cluster;
    this.ledger = new Ledger((path) => this.#pathOf(path));
    this.#host = new HostProgram(random, (line) => this.ledger.add(line));
    this.#repository = join(cluster.root, "repository");
    this.#password = passwordFile(cluster);

    const files = { "library/first": "in-library\n", notes: "in-notes\n" };
    this.app = shellProject(cluster, "photos", photos(1), files);
    this.ownPaths = [
      join(this.app.directory, "library"),
      join(this.app.directory, "notes"),
      ON_DISK,
    ];

    const volumes = [`${MEDIA}:/media`, "./log:/log"];
    const fetch = service({ command: ["sh", "-c", DOWNLOADS], volumes });
    this.#downloader = shellProject(
      cluster,
      "fetch",
      { services: { fetch } },
      { "log/downloads": "" },
    );
  }

  async setUp(): Promise<void> {
    // Paths below /tmp do not count as data.
    const { root } = this.cluster;
    for (const path of ["mnt/media", "mnt/disk", "disk/archive"])
      mkdirSync(join(root, path), { recursive: true });
    await this.sh(`mount --bind ${root}/mnt /mnt; ln -s ${ON_DISK} ${ARCHIVE}`);
    await this.mountDisk();
    await this.sh(`echo in-media >${MEDIA}/first; echo in-archive >${ARCHIVE}/first`);
    for (const name of ["library", "notes", "media", "archive"]) this.ledger.add(`in-${name}`);

    await this.cluster.loadBusybox();
    await this.#downloader.ok("flotilla compose up -d");
    await this.app.ok("flotilla compose up -d");
    const policy = [`--keep=last=${BACKUPS_KEPT}`, "--schedule=2199-01-01"];
    await this.cluster.ok(
      "backup",
      "configure",
      this.#repository,
      "--password-file",
      this.#password,
      ...policy,
    );
  }

  /** Runs a script on the machine, which must succeed. */
  async sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.cluster.machines[0].exec("sh", "-ec", script);
    expect(code, `${script}\n${stderr}`).toBe(0);
    return stdout;
  }

  restic(words: string): Promise<string> {
    return this.sh(
      `restic --no-cache -r ${this.#repository} --password-file ${this.#password} ${words}`,
    );
  }

  async mountDisk(): Promise<void> {
    await this.sh(`mount --bind ${this.cluster.root}/disk /mnt/disk`);
  }

  /** Changes the Compose file, as for an upgrade. */
  editFile(): void {
    this.app.write(photos(++this.#version));
  }

  /** Runs `flotilla` in the project's folder while the host program works. The ledger reads the output. */
  async flotilla(words: string, { mayFail = false } = {}): Promise<string> {
    const [library, notes] = this.ownPaths;
    const folders = [library, MEDIA, ON_DISK].map((path) => this.#pathOf(path));
    const checkpoints = this.#checkpointDirectories();
    const { code, stdout, stderr } = await this.#host.during(folders, notes, () =>
      this.app.run(`flotilla ${words}`),
    );
    const output = stdout + stderr;
    if (!mayFail) expect(code, `flotilla ${words}\n${output}`).toBe(0);

    this.ledger.readOutput(output);
    const [, revision] =
      /replaced data is kept as the checkpoint of revision (\d+)/.exec(output) ?? [];
    const created = this.#checkpointDirectories().find((path) => !checkpoints.includes(path));
    if (revision && created) this.ledger.addCheckpoint(Number(revision), created);
    return output;
  }

  linesAt(...paths: string[]): string[] {
    return paths.flatMap((path) => linesAt(this.#pathOf(path)));
  }

  /** Returns the revisions of `photos` that have a checkpoint, oldest first. */
  async checkpoints(): Promise<number[]> {
    const revisions = await this.cluster.api.projects.revisions("photos");
    const numbers = revisions
      .filter(({ checkpoint }) => checkpoint)
      .map(({ revision }) => revision);
    return numbers.sort((a, b) => a - b);
  }

  /** Returns the lines that anyone has written, and that are neither in place nor where the output said. */
  async findLost(): Promise<string[]> {
    const downloads = linesAt(join(this.#downloader.directory, "log/downloads"));
    for (const line of downloads.slice(this.#downloads)) this.ledger.add(line);
    this.#downloads = downloads.length;
    return this.ledger.findLost([...this.ownPaths, MEDIA], await this.checkpoints());
  }

  #checkpointDirectories(): string[] {
    const directory = join(this.cluster.machines[0].data, "checkpoints");
    if (!readdirSync(this.cluster.machines[0].data).includes("checkpoints")) return [];
    return readdirSync(directory).map((id) => join(directory, id));
  }

  #pathOf(path: string): string {
    return this.cluster.machines[0].pathOf(path);
  }
}
