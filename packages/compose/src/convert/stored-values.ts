import { SECRET_BYTES_MAX } from "@flotilla/internal";
import { labelOf } from "@flotilla/internal/node";
import type { KeyPath, Project } from "../model/project.js";
import type { StoredFile } from "../mounts/types.js";
import { storedNameOf } from "../mounts/uploads.js";
import type { Report } from "./report.js";
import type { ConvertOptions } from "./types.js";

const NOTHING = new Uint8Array();

/** Reads a project's secrets and configs, and names values for the cluster's store. */
export class StoredValues {
  readonly #project: Project;
  readonly #options: ConvertOptions;
  readonly #report: Report;

  constructor(project: Project, options: ConvertOptions, report: Report) {
    this.#project = project;
    this.#options = options;
    this.#report = report;
  }

  /** Returns a value with its name in the store. */
  store(kind: StoredFile["kind"], key: string, origin: string, value: Uint8Array): StoredFile {
    const name = storedNameOf(this.#project.name, labelOf(key), value, this.#options.fingerprint);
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
    if (value.length > SECRET_BYTES_MAX) this.#report.refuse(path, "it is larger than 500 KiB");
    return value;
  }

  async #read(file: string, path: KeyPath): Promise<Uint8Array> {
    const { files } = this.#options;
    const facts = await files.inspect(file);
    if (facts?.kind === "file" && facts.size <= SECRET_BYTES_MAX) {
      return files.read(file).catch((error: Error) => {
        this.#report.add(path, { code: "unreadable", cause: error.message });
        return NOTHING;
      });
    }
    const problem = facts?.kind === "file" ? "is larger than 500 KiB" : "is not a regular file";
    this.#report.refuse(path, `${file} ${facts === undefined ? "does not exist" : problem}`);
    return NOTHING;
  }
}
