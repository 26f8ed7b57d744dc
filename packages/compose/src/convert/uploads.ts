import type { KeyPath, Project } from "../model/project.js";
import { labelOf, storedFilePrefix } from "./names.js";
import type { Report } from "./report.js";
import type { ConvertOptions, LocalFiles, StoredFile } from "./types.js";

/** The cluster's limit for a secret or config file. */
export const VALUE_BYTES_MAX: number = 500 * 1024;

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
    const suffix = this.#fingerprint === undefined ? "" : `.${this.#fingerprint(value)}`;
    const name = `${storedFilePrefix(this.#project.name)}${labelOf(key)}${suffix}`;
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

  /** Packs a path once for all services that mount it alike. */
  pack(path: string, skip: readonly string[], bytesMax: number): Promise<Uint8Array | undefined> {
    const key = [path, ...skip].join("\0");
    const archive = this.#archives.get(key) ?? this.files.pack(path, skip, bytesMax);
    this.#archives.set(key, archive);
    return archive;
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
