// The rows that each volume must hold, and the versions that must run.
import type { Failover } from "@flotilla/client";

/** A row that a container has synced. Times are milliseconds since the epoch. */
export interface Row {
  readonly text: string;
  readonly sentAt: number;
  readonly acknowledgedAt: number;
  readonly machine: string;
  /** When the container that wrote it first connected. */
  readonly writerSince: number;
}

/** A backup or snapshot of one volume. */
export interface Copy {
  /** The rows that were acknowledged before its command began. */
  readonly rows: readonly Row[];
  /** It has no row that was sent after its command ended. */
  readonly endedAt: number;
  /** Its service had no container, so a backup has files in place of a dump. */
  readonly wasDown?: boolean;
}

export const ROW = /<[\w-]+:\d+>/g;

const some = (texts: readonly string[]) =>
  texts.length > 4 ? `${texts[0]} … ${texts.at(-1)} (${texts.length} rows)` : texts.join(" ");

/** A volume, or the path of a bind mount. */
export class Volume {
  readonly name: string;
  readonly service: Service;
  /** The directory below /data in the container. */
  readonly mount: string;
  rows: Row[] = [];
  /** The newest backup that was reported as good. */
  backup: Copy | undefined;
  /** The rows that a restore has just undone. */
  #undone: Row[] = [];

  constructor(name: string, service: Service, mount: string) {
    this.name = name;
    this.service = service;
    this.mount = mount;
  }

  /**
   * Records that a command, which began at `since`, has replaced the data by a copy, or by unknown data.
   * Containers that started after that have written to the new data. Returns the rows that it gave up.
   */
  replace(since: number, copy?: Copy): Row[] {
    const former = this.rows.filter(({ writerSince }) => writerSince < since);
    const recent = this.rows.filter(({ writerSince }) => writerSince >= since);
    this.rows = [...(copy?.rows ?? []), ...recent];
    this.#undone = copy ? former.filter(({ sentAt }) => sentAt > copy.endedAt) : [];
    return former;
  }

  /**
   * Returns what is wrong with the content that was read at `readAt`. Rows that a failover has declared
   * lost are no longer required.
   */
  check(content: string, readAt: number, failovers: readonly Failover[]): string[] {
    const held = new Set(content.match(ROW));
    const isMissing = (row: Row) => row.acknowledgedAt < readAt && !held.has(row.text);
    const isDeclared = ({ machine, sentAt, acknowledgedAt }: Row) =>
      failovers.some(
        ({ from, snapshotAt = Number.POSITIVE_INFINITY, lossMs }) =>
          from === machine && acknowledgedAt >= snapshotAt && sentAt <= snapshotAt + lossMs,
      );
    this.rows = this.rows.filter((row) => !(isMissing(row) && isDeclared(row)));
    const undone = this.#undone.splice(0).map(({ text }) => text);
    return Object.entries({
      "lacks acknowledged rows": this.rows.filter(isMissing).map(({ text }) => text),
      "has rows of another service": [...held].filter(
        (t) => !t.startsWith(`<${this.service.name}:`),
      ),
      "has rows from after the restored copy": undone.filter((text) => held.has(text)),
    }).flatMap(([what, texts]) => (texts.length > 0 ? `${this.name} ${what}: ${some(texts)}` : []));
  }
}

/** Tells whether `backup restore` can bring a volume back. */
export function isRestorable({ backup, service }: Volume): boolean {
  return backup !== undefined && service.kind !== "dump";
}

export type Kind = "plain" | "snapshots" | "standby" | "dump" | "pinned" | "in place" | "host";

export class Service {
  readonly project: Project;
  /** Its name in the Compose file. */
  readonly key: string;
  readonly kind: Kind;
  readonly volumes: readonly Volume[];
  /** The version that must run. Undefined while it is not deployed. */
  version: number | undefined;
  /** The name of the machine on which it last wrote. */
  machine: string | undefined;

  constructor(project: Project, key: string, kind: Kind, volumes: readonly string[]) {
    this.project = project;
    this.key = key;
    this.kind = kind;
    this.volumes = volumes.map((name, i) => new Volume(name, this, "ab"[i]));
  }

  get name(): string {
    return `${this.project.name}-${this.key}`;
  }

  get unit(): string {
    return `${this.name}@1.service`;
  }

  /** It runs only with `--profile archive`. */
  get isOptional(): boolean {
    return this.key === "archive";
  }
}

export type Versions = ReadonlyMap<Service, number | undefined>;

export class Project {
  readonly name: string;
  readonly services: readonly Service[];
  /** The directory of its Compose file. */
  directory: string;
  /** What `rollback` returns to. */
  previous: Versions | undefined;

  constructor(name: string, services: Record<string, [Kind, ...string[]]>) {
    this.name = name;
    this.directory = name;
    this.services = Object.entries(services).map(
      ([key, [kind, ...volumes]]) => new Service(this, key, kind, volumes),
    );
  }

  get isUp(): boolean {
    return this.services.some(({ version }) => version !== undefined);
  }

  get versions(): Versions {
    return new Map(this.services.map((service) => [service, service.version]));
  }

  set versions(versions: Versions) {
    for (const service of this.services) service.version = versions.get(service);
  }
}

/** Describes the Compose files in projects/. */
export function createProjects(): [shop: Project, shopDb: Project] {
  return [
    new Project("shop", {
      plain: ["plain", "shop_db_data"],
      snap: ["snapshots", "shop_snap"],
      pair: ["standby", "shop_left", "shop_right"],
      pinned: ["pinned", "shop.bind.data"],
      archive: ["plain", "shop_archive"],
    }),
    new Project("shop_db", {
      dump: ["dump", "shop_db_dump"],
      standby: ["standby", "shop_db_standby"],
      local: ["in place", "shop_db.bind.data"],
      host: ["host", "/mnt/disk"],
    }),
  ];
}
