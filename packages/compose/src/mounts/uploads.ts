import { SECRET_BYTES_MAX } from "@flotilla/internal";
import { storedFilePrefix } from "@flotilla/internal/compose";
import { archivePartLabel, isUploadOf, uploadedFileLabel } from "@flotilla/internal/node";
import type { MountProblem } from "./diagnostics.js";
import type { MountOptions } from "./inputs.js";
import type { BindContent, LocalFiles, StoredFile } from "./types.js";

/** Uploads are kept in the store, which every manager holds in memory. */
const ARCHIVE_BYTES_MAX = 8 * 1024 * 1024;

/** An archive as config files. `files` is empty if the cluster has them. */
export interface StoredArchive {
  readonly names: readonly string[];
  readonly files: readonly StoredFile[];
}

/** A local path to read. */
interface Source {
  readonly source: string;
  readonly shown: string;
  readonly content: BindContent;
  /** Gets the reason why it cannot be uploaded. The result is then that of an empty value. */
  readonly report: (problem: MountProblem) => void;
}

/** A local path to store. */
export interface Upload extends Source {
  /** The path after which its config files are named. */
  readonly storedPath: string;
}

/** The attributes that an archive keeps. `owners` includes modes, and `all` also times. */
type Attributes = "none" | "owners" | "all";

const NOTHING = new Uint8Array();

/** Returns the name of an application's secret or config file. With a fingerprint, it changes with the value. */
export function storedNameOf(
  application: string,
  label: string,
  value: Uint8Array,
  fingerprint: MountOptions["fingerprint"],
): string {
  const suffix = fingerprint === undefined ? "" : `.${fingerprint(value)}`;
  return `${storedFilePrefix(application)}${label}${suffix}`;
}

/** Reads local paths, and names their content for the cluster's store. */
export class Uploads {
  readonly #files: LocalFiles;
  readonly #application: string;
  readonly #fingerprint: MountOptions["fingerprint"];
  readonly #archives = new Map<string, Promise<Uint8Array | undefined>>();

  constructor(application: string, { files, fingerprint }: MountOptions) {
    this.#files = files;
    this.#application = application;
    this.#fingerprint = fingerprint;
  }

  /** Stores a small file as it is. */
  async storeFile(upload: Upload): Promise<StoredFile> {
    const value = await attempt(this.#files.read(upload.source), upload);
    return this.#named(uploadedFileLabel(upload.storedPath), upload.shown, value);
  }

  #named(label: string, origin: string, value: Uint8Array): StoredFile {
    const name = storedNameOf(this.#application, label, value, this.#fingerprint);
    return { kind: "config", name, value, origin };
  }

  /** Tells whether a path exceeds the limit for uploads. */
  async isTooLarge(source: string): Promise<boolean> {
    const packed = this.#pack(source, { skip: [], create: [] }, "owners");
    return (await packed.catch(() => NOTHING)) === undefined;
  }

  /** Returns a text that changes with a directory's content, owners and modes. */
  async versionOf(path: Source): Promise<string> {
    const archive = await this.#archive(path, "owners");
    return this.#fingerprint?.(archive) ?? "0";
  }

  /** Stores a path without its attributes. Equal content gives equal names. */
  async storePlain(upload: Upload): Promise<StoredArchive> {
    const { shown, storedPath } = upload;
    const parts = split(await this.#archive(upload, "none"));
    const files = parts.map((part, i) => this.#named(archivePartLabel(storedPath, i), shown, part));
    return { names: files.map(({ name }) => name), files };
  }

  /**
   * Stores a path with its attributes. The suffix of the names has two halves, and the first does not
   * depend on modification times. If `deployed` has such names, they stay: a fresh checkout of the same
   * files must restart nothing.
   */
  async storeExact(upload: Upload, deployed: readonly string[]): Promise<StoredArchive> {
    const { shown, storedPath } = upload;
    const half = (archive: Uint8Array): string => this.#fingerprint?.(archive).slice(0, 8) ?? "";
    const identity = half(await this.#archive(upload, "owners"));
    const stem = (i: number): string =>
      `${storedFilePrefix(this.#application)}${archivePartLabel(storedPath, i)}${identity && "."}${identity}`;
    const known = deployed.find((name) => name.startsWith(stem(0)))?.slice(stem(0).length);
    if (known !== undefined) {
      const names: string[] = [];
      while (deployed.includes(stem(names.length) + known)) names.push(stem(names.length) + known);
      return { names, files: [] };
    }
    const archive = await this.#archive(upload, "all");
    const suffix = half(archive);
    const files = split(archive).map(
      (value, i): StoredFile => ({ kind: "config", name: stem(i) + suffix, value, origin: shown }),
    );
    return { names: files.map(({ name }) => name), files };
  }

  /** Tells whether `deployed` has an upload of a path, and that has other files than the path. */
  async differsFromDeployed(upload: Upload, deployed: readonly string[]): Promise<boolean> {
    if (!deployed.some((name) => isUploadOf(upload.storedPath, name))) return false;
    const { files } = await this.storeExact(upload, deployed);
    return files.length > 0;
  }

  /** Returns an archive. After reporting a problem, it is empty. */
  async #archive(path: Source, attributes: Attributes): Promise<Uint8Array> {
    const archive = await attempt(this.#pack(path.source, path.content, attributes), path);
    if (archive === undefined) path.report({ code: "too-large", path: path.shown });
    return archive ?? NOTHING;
  }

  /** Packs a path once for all services that mount it alike. */
  #pack(
    path: string,
    content: BindContent,
    attributes: Attributes,
  ): Promise<Uint8Array | undefined> {
    const files = this.#files;
    const key = JSON.stringify([path, content, attributes]);
    const archive =
      this.#archives.get(key) ??
      (attributes === "none" || files.archive === undefined
        ? files.pack(path, content.skip, ARCHIVE_BYTES_MAX)
        : files.archive(path, { ...content, times: attributes === "all" }, ARCHIVE_BYTES_MAX));
    this.#archives.set(key, archive);
    return archive;
  }
}

/** Runs a read, and reports its failure. */
async function attempt<T>(read: Promise<T>, { report }: Source): Promise<T | Uint8Array> {
  try {
    return await read;
  } catch (error) {
    report({ code: "unreadable", cause: (error as Error).message });
    return NOTHING;
  }
}

function split(archive: Uint8Array): Uint8Array[] {
  return Array.from({ length: Math.ceil(archive.length / SECRET_BYTES_MAX) }, (_, i) =>
    archive.subarray(i * SECRET_BYTES_MAX, (i + 1) * SECRET_BYTES_MAX),
  );
}
