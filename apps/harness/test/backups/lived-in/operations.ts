import { expect } from "vitest";
import { ARCHIVE, BACKUPS_KEPT, MEDIA, type Server } from "./server.js";

/** Returns the IDs of the backups that have a volume or path. */
function idsWith(name: string, backups): string[] {
  const chosen = backups.filter(({ items }) => items.some((item) => item.name === name));
  return chosen.map(({ id }) => id);
}

/** The things that happen on the server. Each checks its own promise, and the ledger checks all files. */
export class Operations {
  readonly #server: Server;
  readonly #random: () => number;
  /** The lines that were in place before each backup, by its ID. */
  readonly #backups = new Map<string, string[]>();
  /** The same for each checkpoint, by its revision. */
  readonly #checkpoints = new Map<number, string[]>();
  #scriptRuns = 0;

  constructor(server: Server, random: () => number) {
    this.#server = server;
    this.#random = random;
  }

  /** Takes a backup, which may expire only each item's snapshots beyond the policy. */
  async backUp(): Promise<void> {
    const server = this.#server;
    const before = await this.#allBackups();
    const lines = server.linesAt(...server.ownPaths);
    await server.flotilla("backup run");

    const after = await this.#allBackups();
    const added = after.at(-1);
    expect(added.complete).toBe(true);
    expect(before.map(({ id }) => id)).not.toContain(added.id);
    for (const { name } of added.items.filter(({ type }) => type === "volume" || type === "path")) {
      const newest = (backups) => idsWith(name, backups).slice(-BACKUPS_KEPT);
      expect(newest(after), `the backups of ${name}`).toEqual(newest([...before, added]));
    }
    this.#backups.set(added.id, lines);
  }

  /** Restores the project from any complete backup. */
  async restore(): Promise<void> {
    if ((await this.#completeBackups()).length === 0) await this.backUp();
    const id = this.#pick(await this.#completeBackups());
    await this.#server.flotilla(
      `backup restore --project photos --backup ${id} --accept shared-data`,
    );
    this.#expectInPlace(this.#backups.get(id), this.#server.ownPaths);
  }

  /** Deploys a new version with a checkpoint, which expires the oldest ones. */
  async upgrade(): Promise<void> {
    this.#server.editFile();
    await this.#withCheckpoint("compose up -d --checkpoint");
  }

  /** Returns to any checkpoint. The folder that it shares with another project stays as it is. */
  async rollBack(): Promise<void> {
    const server = this.#server;
    if ((await server.checkpoints()).length === 0) await this.upgrade();
    const revision = this.#pick(await server.checkpoints());
    const lines = this.#checkpoints.get(revision);
    const media = server.linesAt(MEDIA);
    await this.#withCheckpoint(`compose rollback --data --yes ${revision}`);
    this.#expectInPlace(lines, server.ownPaths);
    this.#expectInPlace(media, [MEDIA]);
  }

  async removeCheckpoint(): Promise<void> {
    const revision = this.#pick(await this.#server.checkpoints());
    if (revision) await this.#server.flotilla(`compose rm-checkpoint ${revision}`);
  }

  /** Removes the project with its volumes and checkpoints, and deploys it again. */
  async reinstall(): Promise<void> {
    const server = this.#server;
    const paths = [...server.ownPaths, MEDIA];
    const lines = server.linesAt(...paths);
    await server.flotilla("compose down -v");
    await server.flotilla("compose up -d");
    this.#expectInPlace(lines, paths);
  }

  /** Runs the user's nightly script, which has its own snapshots in the repository. */
  async runScript(): Promise<void> {
    const server = this.#server;
    const before = await this.#completeBackups();
    await server.restic(`backup --tag nightly ${server.app.directory}/compose.yaml`);
    await server.restic(`tag --add checked-${++this.#scriptRuns}`);
    await server.restic("forget --tag nightly --keep-last 1");
    await server.restic("prune");
    expect(await this.#completeBackups()).toEqual(before);

    await this.backUp();
    expect(JSON.parse(await server.restic("snapshots --json --tag nightly"))).toHaveLength(1);
  }

  /** Takes a backup and tries a rollback while the data disk is missing. No backup may expire. */
  async loseDisk(): Promise<void> {
    const server = this.#server;
    const before = await this.#allBackups();
    const revision = this.#pick(await server.checkpoints());
    await server.sh("umount --lazy /mnt/disk");

    const output = await server.flotilla("backup run", { mayFail: true });
    expect(output).toContain(ARCHIVE);
    const after = await this.#allBackups();
    expect(after.at(-1).complete).toBe(false);
    expect(idsWith(ARCHIVE, before)).not.toEqual([]);
    expect(after.slice(0, -1)).toEqual(before);
    if (revision) {
      await this.#withCheckpoint(`compose rollback --data --yes ${revision}`, { mayFail: true });
    }

    // The disk would hide whatever was put below its mount point.
    expect(server.linesAt("/mnt/disk")).toEqual([]);
    await server.mountDisk();
    await server.flotilla("compose restart");
  }

  /** Runs a command that takes a checkpoint, and notes what that must have. */
  async #withCheckpoint(words: string, options = {}): Promise<void> {
    const server = this.#server;
    const before = await server.checkpoints();
    const lines = server.linesAt(...server.ownPaths);
    await server.flotilla(words, options);
    for (const revision of await server.checkpoints()) {
      if (!before.includes(revision)) this.#checkpoints.set(revision, lines);
    }
  }

  #expectInPlace(lines: string[], paths: string[]): void {
    const found = new Set(this.#server.linesAt(...paths));
    const missing = lines.filter((line) => !found.has(line));
    expect(missing, `the lines that ${paths.join(", ")} should have`).toEqual([]);
  }

  /** Lists them oldest first. */
  async #allBackups() {
    const all = await this.#server.cluster.api.backups.list();
    return all.sort((a, b) => a.time - b.time);
  }

  async #completeBackups(): Promise<string[]> {
    const all = await this.#allBackups();
    return all.filter(({ complete }) => complete).map(({ id }) => id);
  }

  #pick<T>(items: T[]): T {
    return items[Math.floor(this.#random() * items.length)];
  }
}
