import { archivePartLabel, labelOf, uploadedFileLabel } from "@flotilla/internal/node";
import { storedFilePrefix } from "../convert/names.js";
import type { Report } from "../convert/report.js";
import type { BindContent, ConvertOptions, LocalFiles, StoredFile } from "../convert/types.js";
import type { KeyPath, Project } from "../model/project.js";
import type { LocalPath } from "./local-paths.js";

/** The cluster's limit for a secret or config file. */
export const VALUE_BYTES_MAX: number = 500 * 1024;

/** Uploads are kept in the store, which every manager holds in memory. */
const ARCHIVE_BYTES_MAX = 8 * 1024 * 1024;

/** An archive as config files. `files` is empty if the cluster has them. */
export interface StoredArchive {
  readonly names: readonly string[];
  readonly files: readonly StoredFile[];
}

/** A local path to store, and the key to report its problems at. */
interface Upload {
  readonly source: string;
  readonly shown: string;
  /** The path after which its config files are named. */
  readonly storedPath: string;
  readonly content: BindContent;
  readonly at: KeyPath;
}

/** The attributes that an archive keeps. `owners` includes modes, and `all` also times. */
type Attributes = "none" | "owners" | "all";

const NOTHING = new Uint8Array();

/** Reads the local values that units need, and names them for the cluster's store. */
export class Uploads {
  readonly files: LocalFiles;
  readonly #project: Project;
  readonly #fingerprint: ConvertOptions["fingerprint"];
  readonly #report: Report;
  readonly #archives = new Map<string, Promise<Uint8Array | undefined>>();

  constructor(project: Project, { files, fingerprint }: ConvertOptions, report: Report) {
    this.files = files;
    this.#project = project;
    this.#fingerprint = fingerprint;
    this.#report = report;
  }

  /** Returns a value with its name in the store. */
  store(kind: StoredFile["kind"], key: string, origin: string, value: Uint8Array): StoredFile {
    return this.#named(kind, labelOf(key), origin, value);
  }

  /** Stores a small file as it is. */
  async storeFile({ source, shown, storedPath, at }: Upload): Promise<StoredFile> {
    const value = await this.attempt(this.files.read(source), at);
    return this.#named("config", uploadedFileLabel(storedPath), shown, value);
  }

  #named(kind: StoredFile["kind"], label: string, origin: string, value: Uint8Array): StoredFile {
    const suffix = this.#fingerprint === undefined ? "" : `.${this.#fingerprint(value)}`;
    const name = `${storedFilePrefix(this.#project.name)}${label}${suffix}`;
    return { kind, name, value, origin };
  }

  /** Returns the value of a top-level secret or config. After reporting a problem, it is empty. */
  async valueOf(kind: StoredFile["kind"], key: string): Promise<Uint8Array | "external"> {
    const { file, content, environment, external, ...rest } = this.#project[`${kind}s`][key] ?? {};
    const path = [`${kind}s`, key];
    if (external) return "external";
    for (const other of ["driver", "driver_opts", "template_driver"]) {
      if (other in rest) this.#report.refuse([...path, other], "not supported", "remove it");
    }
    if ("labels" in rest) this.#report.ignore([...path, "labels"], "nothing reads this metadata");
    if (file !== undefined) return this.#read(file, [...path, "file"]);
    if (content === undefined && environment !== undefined) {
      this.#report.refuse([...path, "environment"], `the variable ${environment} is not set`);
    }
    const value = Buffer.from(content ?? "");
    if (value.length > VALUE_BYTES_MAX) this.#report.refuse(path, "it is larger than 500 KiB");
    return value;
  }

  /** Tells whether a path exceeds the limit for uploads. */
  async isTooLarge(source: string): Promise<boolean> {
    const packed = this.#pack(source, { skip: [], create: [] }, "owners");
    return (await packed.catch(() => NOTHING)) === undefined;
  }

  /** Returns a text that changes with a directory's content, owners and modes. */
  async versionOf({ source, shown, uses }: LocalPath, content: BindContent): Promise<string> {
    const archive = await this.#archive(source, shown, content, "owners", uses[0]?.path ?? []);
    return this.#fingerprint?.(archive) ?? "0";
  }

  /** Stores a path without its attributes. Equal content gives equal names. */
  async storePlain({ source, shown, storedPath, content, at }: Upload): Promise<StoredArchive> {
    const parts = split(await this.#archive(source, shown, content, "none", at));
    const files = parts.map((part, i) =>
      this.#named("config", archivePartLabel(storedPath, i), shown, part),
    );
    return { names: files.map(({ name }) => name), files };
  }

  /**
   * Stores a path with its attributes. The suffix of the names has two halves, and the first does not
   * depend on modification times. If `deployed` has such names, they stay: a fresh checkout of the same
   * files must restart nothing.
   */
  async storeExact(
    { source, shown, storedPath, content, at }: Upload,
    deployed: readonly string[],
  ): Promise<StoredArchive> {
    const half = (archive: Uint8Array): string => this.#fingerprint?.(archive).slice(0, 8) ?? "";
    const identity = half(await this.#archive(source, shown, content, "owners", at));
    const stem = (i: number): string =>
      `${storedFilePrefix(this.#project.name)}${archivePartLabel(storedPath, i)}${identity && "."}${identity}`;
    const known = deployed.find((name) => name.startsWith(stem(0)))?.slice(stem(0).length);
    if (known !== undefined) {
      const names: string[] = [];
      while (deployed.includes(stem(names.length) + known)) names.push(stem(names.length) + known);
      return { names, files: [] };
    }
    const archive = await this.#archive(source, shown, content, "all", at);
    const suffix = half(archive);
    const files = split(archive).map(
      (value, i): StoredFile => ({ kind: "config", name: stem(i) + suffix, value, origin: shown }),
    );
    return { names: files.map(({ name }) => name), files };
  }

  /** Runs a read, and reports its failure at `path`. */
  async attempt<T>(read: Promise<T>, path: KeyPath): Promise<T | Uint8Array> {
    try {
      return await read;
    } catch (error) {
      this.#report.refuse(path, `cannot read it: ${(error as Error).message}`);
      return NOTHING;
    }
  }

  /** Returns an archive. After reporting a problem, it is empty. */
  async #archive(
    source: string,
    shown: string,
    content: BindContent,
    attributes: Attributes,
    at: KeyPath,
  ): Promise<Uint8Array> {
    const archive = await this.attempt(this.#pack(source, content, attributes), at);
    if (archive !== undefined) return archive;
    const hint = `copy it into the image, or set x-flotilla.binds: { ${shown}: pin }`;
    this.#report.refuse(at, `cannot upload ${shown}: it exceeds 8 MiB after compression`, hint);
    return NOTHING;
  }

  /** Packs a path once for all services that mount it alike. */
  #pack(
    path: string,
    content: BindContent,
    attributes: Attributes,
  ): Promise<Uint8Array | undefined> {
    const { files } = this;
    const key = JSON.stringify([path, content, attributes]);
    const archive =
      this.#archives.get(key) ??
      (attributes === "none" || files.archive === undefined
        ? files.pack(path, content.skip, ARCHIVE_BYTES_MAX)
        : files.archive(path, { ...content, times: attributes === "all" }, ARCHIVE_BYTES_MAX));
    this.#archives.set(key, archive);
    return archive;
  }

  async #read(file: string, path: KeyPath): Promise<Uint8Array> {
    const facts = await this.files.inspect(file);
    if (facts?.kind === "file" && facts.size <= VALUE_BYTES_MAX) {
      return this.attempt(this.files.read(file), path);
    }
    const problem = facts?.kind === "file" ? "is larger than 500 KiB" : "is not a regular file";
    this.#report.refuse(path, `${file} ${facts === undefined ? "does not exist" : problem}`);
    return NOTHING;
  }
}

function split(archive: Uint8Array): Uint8Array[] {
  return Array.from({ length: Math.ceil(archive.length / VALUE_BYTES_MAX) }, (_, i) =>
    archive.subarray(i * VALUE_BYTES_MAX, (i + 1) * VALUE_BYTES_MAX),
  );
}
