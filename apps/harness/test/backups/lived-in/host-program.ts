import {
  appendFileSync,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { basename, join } from "node:path";

const INTERVAL_MS = 25;
/** The most actions during one operation. */
const ACTIONS_MAX = 1_500;
const OPEN_FILES_MAX = 3;
const ALBUMS = ["", "2025", "2026"];
/** A folder may be missing for a while, and a name may be taken. The program then has written nothing. */
const EXPECTED_ERRORS = ["ENOENT", "EEXIST"];

/** Writes to folders as Samba does for its clients. It never destroys a line, and reports each that it wrote. */
export class HostProgram {
  readonly #random: () => number;
  readonly #onWritten: (line: string) => void;
  readonly #open: number[] = [];
  #count = 0;
  /** The files that it has created during the present operation. It renames only those. */
  #recent: string[] = [];

  constructor(random: () => number, onWritten: (line: string) => void) {
    this.#random = random;
    this.#onWritten = onWritten;
  }

  /** Uses the folders and appends to a single file for as long as an operation takes. */
  async during<T>(folders: string[], notes: string, operation: () => Promise<T>): Promise<T> {
    let actions = 0;
    let failure: unknown;
    this.#recent = [];
    const timer = setInterval(() => {
      try {
        if (actions++ < ACTIONS_MAX) this.#act(this.#pick(folders), notes);
      } catch (error) {
        if (!EXPECTED_ERRORS.includes(error.code)) failure ??= error;
      }
    }, INTERVAL_MS);

    const result = await operation().finally(() => {
      clearInterval(timer);
      // These writes come after the operation has dealt with their files.
      while (this.#open.length > 0) this.#finishUpload();
    });
    if (failure) throw failure;
    return result;
  }

  #act(folder: string, notes: string): void {
    const album = join(folder, this.#pick(ALBUMS));
    const fresh = join(album, `photo-${++this.#count}`);
    const add = () => {
      this.#write((text) => writeFileSync(fresh, text, { flag: "wx" }));
      this.#recent.push(fresh);
    };
    const rename = () => {
      const own = this.#recent.filter((path) => path.startsWith(folder));
      renameSync(this.#pick(own.slice(-5)) ?? fresh, fresh);
      this.#recent.push(fresh);
    };
    // Restored data has these names too, and they are free only while a folder is emptied.
    const takeName = () => {
      if (!readdirSync(folder).includes(basename(album))) mkdirSync(album);
      this.#write((text) => writeFileSync(join(album, "cover"), text, { flag: "wx" }));
    };
    const upload = () => {
      if (this.#open.length < OPEN_FILES_MAX) this.#open.push(openSync(fresh, "ax"));
      else this.#write((text) => writeSync(this.#pick(this.#open), text));
    };
    const note = () => this.#write((text) => appendFileSync(notes, text));
    this.#pick([add, add, rename, takeName, upload, note])();
  }

  #finishUpload(): void {
    const descriptor = this.#open.pop();
    this.#write((text) => writeSync(descriptor, text));
    closeSync(descriptor);
  }

  #write(write: (text: string) => unknown): void {
    const line = `host-${++this.#count}`;
    write(`${line}\n`);
    this.#onWritten(line);
  }

  #pick<T>(items: T[]): T {
    return items[Math.floor(this.#random() * items.length)];
  }
}
