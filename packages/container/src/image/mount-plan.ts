import type { Stats } from "node:fs";
import { chmod, chown, copyFile, mkdir, readdir, realpath, stat } from "node:fs/promises";
import { join, relative, resolve } from "node:path";
import { isWithin } from "@flotilla/internal";
import type { OciMount } from "../oci/config.js";
import { resolveInRoot } from "../oci/root.js";
import type { Step } from "../oci/steps.js";
import type { Identity } from "../oci/users.js";
import type { ContainerDevice, ContainerMount } from "../runtime.js";
import type { Bundle } from "./bundle.js";
import { splitDevMount } from "./devices.js";
import { hostId } from "./id-ranges.js";
import { createInRoot, replace } from "./mount-points.js";
import { type Share, shareSteps } from "./shares.js";
import { failing } from "./start-failure.js";
import type { ImageView } from "./view.js";

/** The mount options for flags of the `bind` step. */
const OPTIONS: Readonly<Record<string, string>> = { r: "ro", d: "nodev" };

type MountOf<Kind> = Extract<ContainerMount, { kind: Kind }>;

/**
 * Collects a container's mounts and creates their mount points. Each host path is first mounted in
 * the staging directory with its final flags: the container runtime could not reach most host paths
 * from the user namespace, and the kernel locks flags that were set outside of it.
 */
export class MountPlan {
  /** These must run in the host's network namespace, before `steps`. */
  readonly hostSteps: Step[] = [];
  readonly steps: Step[] = [];
  readonly #mounts: OciMount[] = [];
  readonly #bundle: Bundle;
  readonly #view: ImageView;
  readonly #firstId: number;
  #next = 0;

  constructor(bundle: Bundle, view: ImageView, firstId: number) {
    this.#bundle = bundle;
    this.#view = view;
    this.#firstId = firstId;
  }

  /** Parents first. */
  get mounts(): readonly OciMount[] {
    const follows = ({ options }: OciMount): boolean => options.includes("rslave");
    const sorted = this.#mounts.toSorted((a, b) => depthOf(a.destination) - depthOf(b.destination));
    if (!sorted.some(follows)) return sorted;
    // The whole tree is a slave then.
    return sorted.map((mount) =>
      mount.type !== "bind" || follows(mount)
        ? mount
        : { ...mount, options: [...mount.options, "rprivate"] },
    );
  }

  /** Whether a mount hides the image's content at this path. */
  covers(path: string): boolean {
    return this.#mounts.some(({ destination }) => isWithin(resolve(path), destination));
  }

  /** Adds the mounts of a specification. */
  async addAll(mounts: readonly ContainerMount[], identity: Identity): Promise<void> {
    for (const mount of (await splitDevMount(mounts)).toSorted(
      (a, b) => depthOf(a.path) - depthOf(b.path),
    )) {
      const source = mount.kind === "tmpfs" ? "a tmpfs" : mount.source;
      await this.#addOne(mount, identity).catch(failing(`cannot mount ${source} at ${mount.path}`));
    }
  }

  /**
   * Adds the mounts below each ID-mapped source one by one. In a user namespace, crun 1.8 treats `rbind`
   * as `bind`. Call it after {@link addAll}.
   */
  async addSubmounts(mounts: readonly ContainerMount[]): Promise<void> {
    const binds = mounts
      .filter((one) => one.kind === "bind")
      .filter((one) => this.#view.mappable.has(one.source));
    if (this.#firstId === 0 || binds.length === 0) return;
    const points = [...new Set(this.#view.mountPoints())];
    for (const { source, path, readOnly } of binds) {
      const top = await realpath(source);
      const inner = mounts
        .map((one) => resolve(one.path))
        .filter((one) => !isWithin(resolve(path), one));
      for (const point of points.filter((one) => one !== top && isWithin(one, top))) {
        const destination = join(path, relative(top, point));
        // Another mount may hide it, in the container or on the host.
        if (inner.some((one) => isWithin(destination, one))) continue;
        if ((await realpath(point).catch(() => undefined)) !== point) continue;
        this.addHostPath(point, destination, readOnly ? "RLmdr" : "RLmd");
      }
    }
  }

  /** Adds generated files of /etc, unless a mount provides them. `write` returns a file's host path. */
  async addGenerated(
    files: ReadonlyMap<string, string>,
    write: (name: string, content: string) => string,
    readOnly: boolean,
  ): Promise<void> {
    const needed = [...files].filter(([name]) => !this.covers(join("/etc", name)));
    if (needed.length === 0) return;
    const directory = await createInRoot(this.#view.root, "/etc", "directory");
    if (/^\/(?:dev|proc|sys)(?:\/|$)/.test(directory)) {
      throw new Error(`/etc is a link to ${directory}`);
    }
    // resolv.conf is often a link to a file that only a booted system has.
    await Promise.all(
      needed.map(([name]) => replace(join(this.#view.root, directory, name), "file")),
    );
    for (const [name, content] of needed) {
      this.addHostPath(write(name, content), join(directory, name), readOnly ? "rd" : "d");
    }
  }

  /** Adds a copy of a device node, because the host's node has an owner that is not mapped. */
  async addDevice({ source, path = source, readOnly }: ContainerDevice): Promise<void> {
    const node = await stat(source);
    if (!isDevice(node)) throw new Error("it is not a device node");
    const name = this.#name();
    // Root in a user namespace cannot override the mode of a node that the host's root owns.
    const [mode, uid, gid] = readOnly
      ? [(node.mode & ~0o777) | 0o444, 0, 0]
      : [node.mode, hostId(this.#firstId, node.uid), hostId(this.#firstId, node.gid)];
    this.steps.push(["device", name, ...[mode, node.rdev, uid, gid].map(String)]);
    this.#addStaged(name, await this.#mountPoint(path, "file"));
  }

  /** Adds a host path at a mount point that exists or is on a tmpfs. `flags` are those of `bind`, and `s` for `rslave`. */
  addHostPath(source: string, destination: string, flags: string): void {
    const name = this.#name();
    this.steps.push(["bind", source, name, flags]);
    this.#addStaged(name, destination, flags);
  }

  /** Adds the host's sysfs, which only the owner of the network namespace can mount. */
  addHostSysfs(isWritable: boolean): void {
    const name = this.#name();
    this.steps.push(["sysfs", name, isWritable ? "" : "r"]);
    this.#addStaged(name, "/sys", isWritable ? "d" : "rd");
  }

  /** Adds the shared memory and message queues of the pod whose idle process has this PID. */
  addPodMounts(pid: number): void {
    for (const directory of ["shm", "mqueue"].filter((one) => !this.covers(`/dev/${one}`))) {
      const name = this.#name();
      this.steps.push(["borrow", String(pid), `/${directory}`, name]);
      this.#addStaged(name, `/dev/${directory}`, "d");
    }
  }

  /** Adds a mount that the container runtime makes by itself. */
  add(mount: OciMount): void {
    this.#mounts.push(mount);
  }

  #addOne(mount: ContainerMount, identity: Identity): Promise<void> {
    switch (mount.kind) {
      case "bind":
        return this.#addBind(mount);
      case "tmpfs":
        return this.#addTmpfs(mount);
      case "share":
        return this.#addShare(mount);
      case "secret":
        return this.#addSecret(mount, identity);
    }
  }

  async #addShare(share: Share): Promise<void> {
    const { path, subpath = "", readOnly } = share;
    const { root } = this.#view;
    const original = subpath === "" ? await resolveInRoot(root, path) : undefined;
    const destination = await this.#mountPoint(path, "directory");
    const name = this.#name();
    const content = original && relative(root, original);
    const { mount, populate } = shareSteps(this.#bundle, share, name, content);
    this.hostSteps.push(mount);
    this.steps.push(...populate);
    const source = join(await realpath(this.#bundle.stage), name, subpath);
    this.addHostPath(source, destination, readOnly ? "Lrd" : "Ld");
  }

  async #addBind(mount: MountOf<"bind">): Promise<void> {
    const { source, path, readOnly, noLinks, followsHost } = mount;
    const entry = await stat(source);
    const destination = await this.#mountPoint(path, entry.isDirectory() ? "directory" : "file");
    const isMapped = this.#firstId > 0 && this.#view.mappable.has(source);
    // A volume may hold device nodes from an image or an archive, and a subpath may name one of them.
    const allowsDevices = !noLinks && (isDevice(entry) || isWithin(resolve(source), "/dev"));
    const flags = ["R", noLinks && "L", isMapped && "m", readOnly && "r", !allowsDevices && "d"];
    this.addHostPath(source, destination, [...flags, followsHost && "s"].filter(Boolean).join(""));
  }

  async #addTmpfs({ path, options = [], populate }: MountOf<"tmpfs">): Promise<void> {
    const original = await resolveInRoot(this.#view.root, path);
    const { mode, uid, gid } = original ? await stat(original) : { mode: 0o1777, uid: 0, gid: 0 };
    const destination = await this.#mountPoint(path, "directory");
    // runc gives a tmpfs the mode of its mount point.
    if (!original && !this.covers(path)) await chmod(join(this.#view.root, destination), mode);
    const inherited = [`mode=${(mode & 0o7777).toString(8)}`, `uid=${uid}`, `gid=${gid}`].filter(
      (option) => !options.some((given) => given.startsWith(option.slice(0, 4))),
    );
    const copy = populate && original ? ["tmpcopyup"] : [];
    const all = ["nosuid", "nodev", ...inherited, ...options, ...copy];
    this.add({ destination, type: "tmpfs", source: "tmpfs", options: all });
  }

  async #addSecret(secret: MountOf<"secret">, identity: Identity): Promise<void> {
    const { uid = identity.uid, gid = identity.gid, mode = 0o400 } = secret;
    const path = join(this.#bundle.path, `secret-${this.#name()}`);
    const owner = { uid: hostId(this.#firstId, uid), gid: hostId(this.#firstId, gid), mode };
    const kind = await copySecret(secret.source, path, owner);
    this.addHostPath(path, await this.#mountPoint(secret.path, kind), "rdx");
  }

  async #mountPoint(path: string, kind: "file" | "directory"): Promise<string> {
    // Inside another mount, the container runtime creates it.
    const destination = this.covers(path)
      ? resolve(path)
      : await createInRoot(this.#view.root, path, kind);
    if (destination === "/" || destination === "/dev" || isWithin(destination, "/proc")) {
      throw new Error(`${destination} cannot be a mount target`);
    }
    return destination;
  }

  #addStaged(name: string, destination: string, flags = ""): void {
    const source = join(this.#bundle.stage, name);
    // Without a user namespace the flags are not locked, and crun clears those that it is not given.
    const repeated = this.#firstId > 0 ? [] : [...flags].flatMap((flag) => OPTIONS[flag] ?? []);
    const following = flags.includes("s") ? ["rslave"] : [];
    this.add({ destination, type: "bind", source, options: ["rbind", ...repeated, ...following] });
  }

  #name(): string {
    return `m${this.#next++}`;
  }
}

/** Copies a file or a directory of files. `uid` and `gid` are the host's, and `mode` is that of files. */
export async function copySecret(
  from: string,
  to: string,
  owner: { readonly uid: number; readonly gid: number; readonly mode: number },
): Promise<"file" | "directory"> {
  const entry = await stat(from);
  if (entry.isFile()) await copyFile(from, to);
  else if (entry.isDirectory()) {
    await mkdir(to);
    for (const name of await readdir(from)) {
      await copySecret(join(from, name), join(to, name), owner);
    }
  } else throw new Error(`${from} is not a regular file`);
  await chown(to, owner.uid, owner.gid);
  await chmod(to, entry.isFile() ? owner.mode & 0o777 : 0o555);
  return entry.isFile() ? "file" : "directory";
}

function isDevice(entry: Stats): boolean {
  return entry.isCharacterDevice() || entry.isBlockDevice();
}

function depthOf(path: string): number {
  return resolve(path).split("/").length;
}
