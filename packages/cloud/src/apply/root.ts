import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { replaceFileSync, syncPathSync, unlinkIfPresent } from "@flotilla/internal/node";

/** As in Linux. */
const SYMLINKS_MAX = 40;

/** Numeric IDs of an owner. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** A directory that stands for `/`. Neither `..` nor a symbolic link leads out of it. */
export class Root {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = fs.realpathSync(directory);
  }

  /** Returns the real path of `path`. Its last part is resolved only with `follow`. */
  resolve(path: string, follow = false): string {
    const pending = path.split("/");
    let current = "/";
    let links = 0;
    while (pending.length > 0) {
      const next = join(current, pending.shift()!);
      const real = join(this.directory, next);
      const isLink = fs.lstatSync(real, { throwIfNoEntry: false })?.isSymbolicLink();
      if (!isLink || (pending.length === 0 && !follow)) {
        current = next;
        continue;
      }
      if (++links > SYMLINKS_MAX) throw new Error(`${path}: too many symbolic links`);
      const target = fs.readlinkSync(real);
      if (target.startsWith("/")) current = "/";
      pending.unshift(...target.split("/"));
    }
    return join(this.directory, current);
  }

  stat(path: string): fs.Stats | undefined {
    return fs.lstatSync(this.resolve(path), { throwIfNoEntry: false });
  }

  /** Returns the empty string if the file does not exist. */
  read(path: string): string {
    const real = this.resolve(path, true);
    return fs.existsSync(real) ? fs.readFileSync(real, "utf8") : "";
  }

  /** Replaces a file atomically and durably, unless it is already as given. Returns whether it did. */
  write(path: string, content: string | Uint8Array, mode: number, owner?: Owner): boolean {
    const real = this.resolve(path);
    const old = this.stat(path);
    const bytes = Buffer.from(content);
    const isCurrent =
      old?.isFile() &&
      old.size === bytes.length &&
      (old.mode & 0o7777) === mode &&
      (owner === undefined || (old.uid === owner.uid && old.gid === owner.gid)) &&
      fs.readFileSync(real).equals(bytes);
    if (isCurrent) return false;
    const temporary = temporaryBeside(real);
    replaceFileSync(real, bytes, { exactMode: mode, owner, directoryMode: 0o755, temporary });
    return true;
  }

  /** Makes `path` a symbolic link. Returns whether that changed it. */
  link(path: string, target: string): boolean {
    const real = this.resolve(path);
    if (this.stat(path)?.isSymbolicLink() && fs.readlinkSync(real) === target) return false;
    replaceLink(real, target);
    return true;
  }

  /** Creates a directory that only its owner can use, unless it exists. */
  createPrivateDirectory(path: string, owner: Owner): void {
    if (this.stat(path) !== undefined) return;
    const real = this.resolve(path);
    fs.mkdirSync(dirname(real), { recursive: true, mode: 0o755 });
    fs.mkdirSync(real, 0o700);
    fs.lchownSync(real, owner.uid, owner.gid);
  }
}

function temporaryBeside(real: string): string {
  return join(dirname(real), `.cloud-config-${randomUUID()}`);
}

function replaceLink(real: string, target: string): void {
  const directory = dirname(real);
  const temporary = temporaryBeside(real);
  fs.mkdirSync(directory, { recursive: true, mode: 0o755 });
  try {
    fs.symlinkSync(target, temporary);
    fs.renameSync(temporary, real);
  } finally {
    unlinkIfPresent(temporary);
  }
  syncPathSync(directory);
}
