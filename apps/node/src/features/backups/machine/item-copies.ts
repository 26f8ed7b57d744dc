import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { canCopyInPasses, FileSystems, findLostAttribute } from "@flotilla/internal/tree-copy";
import {
  type CaptureSource,
  type Copy,
  copyInSteps,
  erase,
  mountsWithin,
} from "../../data/index.js";
import { diskUsage, freeBytes, RESERVE_BYTES } from "../../volumes/index.js";
import { errorText, type Job } from "../context.js";
import type { Item } from "../items.js";
import { describeLoss, IncrementalCopy, NO_ROOM } from "./incremental-copy.js";
import { livePathOf } from "./item-files.js";
import type { Method, SaverParts } from "./save-task.js";
import { Skeletons } from "./skeletons.js";
import type { Uploader } from "./uploader.js";
import { copyWhole } from "./whole-copy.js";

/** An item, with the way in which it reaches the repository. */
export type ItemSource = CaptureSource<Item>;

/** The facts that decide whether an upload from the live files begins with a draft. */
interface DraftFacts {
  /** Units will wait for the upload. */
  readonly hasWriters: boolean;
  /** The ID of a draft that an earlier task has uploaded. */
  readonly draft?: string | undefined;
}

/** The applications may need the disk meanwhile. */
const SHARE_OF_FREE = 1 / 2;

/**
 * Gives items their copies. To keep the writers' pause short, each does most of its work outside it:
 *
 * | Method | Before the pause       | During the pause   | After the pause       |
 * | ------ | ---------------------- | ------------------ | --------------------- |
 * | stop   | upload a draft         | upload the changes |                       |
 * | freeze | copy the changed files | copy the rest      | upload the local copy |
 *
 * A `freeze` item that can have no local copy is uploaded as with `stop`.
 */
export class ItemCopies {
  readonly #machine: SaverParts;
  readonly #uploader: Uploader;
  readonly #directory: string;
  readonly #job: Job;
  #count = 0;
  /** The space for the copies that write nothing before the pause, which the disk still shows as free. */
  #promisedBytes = 0;

  /** `scratch` is a private, temporary directory. */
  constructor(machine: SaverParts, uploader: Uploader, scratch: string, job: Job) {
    this.#machine = machine;
    this.#uploader = uploader;
    this.#directory = join(scratch, "copies");
    this.#job = job;
  }

  live(item: Item): ItemSource {
    return {
      data: item,
      pause: "none",
      open: (signal) => this.#direct(item, "live", { hasWriters: false }, signal),
    };
  }

  stopped(item: Item, facts: DraftFacts): ItemSource {
    return {
      data: item,
      pause: "stop",
      open: (signal) => this.#direct(item, "stop", facts, signal),
    };
  }

  frozen(item: Item): ItemSource {
    return { data: item, pause: "freeze", open: (signal) => this.#localOrDirect(item, signal) };
  }

  /** Uploads the live files. After a draft, the pause lasts only while the changed ones are read. */
  #direct(item: Item, method: Method, facts: DraftFacts, signal: AbortSignal): Copy {
    const uploader = this.#uploader;
    let { draft } = facts;
    return copyInSteps({
      async catchUp() {
        if (facts.hasWriters) draft ??= (await uploader.uploadDraft(item, { signal })).snapshot;
      },
      async copyLast() {
        await uploader.uploadFiles(item, method, {
          signal,
          ...(draft && { parent: draft, isUrgent: true }),
        });
      },
    });
  }

  /** Makes a local copy. If that fails before the pause, as on a full disk, it uploads the live files instead. */
  #localOrDirect(item: Item, signal: AbortSignal): Copy {
    const direct = this.#direct(item, "freeze", { hasWriters: true }, signal);
    let copy: Copy | undefined;
    const catchUp = async (): Promise<void> => {
      try {
        copy ??= await this.#local(item, direct, signal);
        await copy.catchUp();
      } catch (error) {
        signal.throwIfAborted();
        await copy?.[Symbol.asyncDispose]();
        copy = direct;
        await direct.catchUp();
        await this.#reportNoCopy(item, errorText(error));
      }
    };
    return {
      catchUp,
      copyLast: () => copy!.copyLast(),
      finish: () => copy!.finish(),
      [Symbol.asyncDispose]: async () => copy?.[Symbol.asyncDispose](),
    };
  }

  async #reportNoCopy({ name }: Item, reason: string): Promise<void> {
    const text = `${name} had no local copy, so its changes are uploaded during the freeze: ${reason}`;
    await this.#job.report({ type: "status", text });
  }

  /** Records why an item's backup is partial, unless it has a more serious problem, such as a missing journal. */
  #markPartial({ key }: Item, partial: "changed" | "attributes", text: string): void {
    if (!this.#uploader.problems.has(key)) this.#uploader.problems.set(key, { text, partial });
  }

  /** Throws if the item can have no local copy. `direct` takes over if that shows only during the pause. */
  async #local(item: Item, direct: Copy, signal: AbortSignal): Promise<Copy> {
    const uploader = this.#uploader;
    const source = await livePathOf(this.#machine, item);
    const innerPaths = uploader.excludedPaths(item, source).map((path) => join(source, path));

    await makeDirectories(this.#directory);
    const target = join(this.#directory, `${this.#count++}`);
    const spareBytes = (await freeBytes(this.#directory)) - RESERVE_BYTES - this.#promisedBytes;
    const roomBytes = spareBytes * SHARE_OF_FREE;

    const fileSystems = await FileSystems.of(source, innerPaths);
    for (const path of fileSystems.untracked) {
      const text = `all of ${path} is read during the freeze, because its file system may not record every write`;
      await this.#job.report({ type: "status", text });
    }

    if (fileSystems.hasTracked && (await canCopyInPasses(source))) {
      const skeletons = new Skeletons(this.#machine.directory.path);
      const excluded = [...innerPaths, ...uploader.excludedNames(item)];
      const places = { source, target, excluded, skeletons };
      const onLoss = (reason: string): void =>
        this.#markPartial(item, "attributes", `${reason}; the next backup saves it`);
      return new IncrementalCopy({
        ...this.#job,
        ...places,
        item,
        roomBytes,
        uploader,
        signal,
        onLoss,
      });
    }

    // A whole copy can leave nothing out, and the size below is that of only one file system.
    const inner = [...innerPaths, ...(await mountsWithin(source))].find((path) => path !== source);
    if (inner !== undefined) throw new Error(`the copy would include ${inner}`);
    const bytes = await diskUsage(source, signal);
    if (bytes > roomBytes) throw new Error(NO_ROOM);
    this.#promisedBytes += bytes;

    const text = `a program outside the containers changed ${item.name} while it was copied, so the backup may lack files or folders that it renamed`;
    let isUploaded = false;
    return copyInSteps({
      copyLast: async () => {
        await copyWhole(source, target, signal, () => this.#markPartial(item, "changed", text));
        const lost = await findLostAttribute(source, target, signal);
        if (lost === undefined) return;
        void this.#reportNoCopy(item, describeLoss(lost));
        await direct.copyLast();
        isUploaded = true;
      },
      async finish() {
        if (!isUploaded) await uploader.uploadFiles(item, "freeze", { localCopy: target, signal });
      },
      [Symbol.asyncDispose]: () => erase(target, new AbortController().signal),
    });
  }
}
