import { join } from "node:path";
import * as v from "valibot";
import { readJsonFile, writeJsonFile } from "../../../pki/files.js";
import { newCopyId } from "../../volumes/index.js";
import { workDirectory } from "../credentials.js";

/** Where a snapshot's files go. A repeated command may choose otherwise, as with `--trial`. */
type Destination = "volume" | "path" | "survivor";

const ProgressSchema = v.object({
  /** The ID of each new copy, by `SNAPSHOT DESTINATION`. A survivor has its item's key in place of a snapshot. */
  ids: v.optional(v.record(v.string(), v.string()), () => ({})),
  /** The IDs whose files are completely downloaded. */
  staged: v.optional(v.array(v.string()), () => []),
});

/** Records on the disk how far a recovery has come, so that a repeated command continues. */
export class Progress {
  readonly file: string;
  readonly #state: v.InferOutput<typeof ProgressSchema>;

  constructor(dataDirectory: string) {
    this.file = join(workDirectory(dataDirectory), "restored.json");
    this.#state = readJsonFile(this.file, ProgressSchema) ?? { ids: {}, staged: [] };
  }

  /** Returns the ID of the copy that a snapshot is restored to. Every attempt gets the same one. */
  begin(snapshot: string, destination: Destination): string {
    const key = `${snapshot} ${destination}`;
    const id = this.#state.ids[key] ?? newCopyId();
    this.#state.ids[key] = id;
    writeJsonFile(this.file, this.#state);
    return id;
  }

  hasBegun(snapshot: string, destination: Destination): boolean {
    return `${snapshot} ${destination}` in this.#state.ids;
  }

  markStaged(id: string): void {
    this.#state.staged.push(id);
    writeJsonFile(this.file, this.#state);
  }

  isStaged(id: string): boolean {
    return this.#state.staged.includes(id);
  }
}
