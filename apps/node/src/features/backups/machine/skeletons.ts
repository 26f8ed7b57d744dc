import { createHash } from "node:crypto";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, syncPath } from "@flotilla/internal/node";
import * as v from "valibot";
import { erase } from "../../data/index.js";
import { ifMissing } from "../../volumes/index.js";
import { workDirectory } from "../credentials.js";
import { isMissing } from "./host-paths.js";

/** The facts that make a skeleton usable. It has them only while it is whole and synced. */
export interface Label {
  /** The real path of the files that it stands for. */
  readonly source: string;
  /** The snapshot that has the content of its placeholders. */
  readonly snapshot: string;
  readonly usedAt: number;
}

/** Skeletons without this format may lack extended attributes. */
const FORMAT = 2;
const LabelSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    format: v.literal(FORMAT),
    source: v.string(),
    snapshot: v.string(),
    usedAt: v.number(),
  }),
);
const LABEL = "label.json";
/** Long enough for a monthly schedule. */
const UNUSED_MS_MAX = 40 * 24 * 3_600_000;

/** The skeletons of this machine's items, by the items' keys. They are a cache: without one, all files are copied. */
export class Skeletons {
  readonly #root: string;

  constructor(dataDirectory: string) {
    this.#root = join(workDirectory(dataDirectory), "skeletons");
  }

  directoryOf(key: string): string {
    return join(this.#root, createHash("sha256").update(key).digest("hex").slice(0, 32));
  }

  /** Returns the label of an item's skeleton, if it has a usable one. */
  read(key: string): Promise<Label | undefined> {
    return labelIn(this.directoryOf(key));
  }

  /** Gives an item an empty skeleton. */
  async reset(key: string, signal: AbortSignal): Promise<void> {
    await eraseSkeleton(this.directoryOf(key), signal);
    await makeDirectories(this.directoryOf(key), 0o700);
  }

  /** Marks a skeleton as unusable before it changes, so that no crash leaves a wrong one. */
  async unlabel(key: string): Promise<void> {
    await rm(join(this.directoryOf(key), LABEL), { force: true });
    await syncPath(this.directoryOf(key));
  }

  /** Marks a skeleton as usable. It needs no sync, because a torn label counts as none. */
  label(key: string, label: Label): Promise<void> {
    const text = JSON.stringify({ format: FORMAT, ...label });
    return writeFile(join(this.directoryOf(key), LABEL), text);
  }

  /** Deletes the skeletons that are unusable, long unused, or of data that is gone. No copy may be in progress. */
  async sweep(now: number): Promise<void> {
    for (const name of await readdir(this.#root).catch(ifMissing([]))) {
      const directory = join(this.#root, name);
      const label = await labelIn(directory);
      const isUseful =
        label && now - label.usedAt < UNUSED_MS_MAX && !(await isMissing(label.source));
      if (!isUseful) await eraseSkeleton(directory, new AbortController().signal);
    }
  }
}

async function labelIn(directory: string): Promise<Label | undefined> {
  const text = await readFile(join(directory, LABEL), "utf8").catch(ifMissing(""));
  const parsed = v.safeParse(LabelSchema, text);
  return parsed.success ? parsed.output : undefined;
}

async function eraseSkeleton(directory: string, signal: AbortSignal): Promise<void> {
  // First, so that a partly deleted skeleton is never used.
  await rm(join(directory, LABEL), { force: true });
  await erase(directory, signal);
}
