// Simulated computers and their processes.
import { EventEmitter } from "node:events";
import { Readable, Writable } from "node:stream";
import { Clock } from "./clock.js";
import { Disk, type Inode } from "./disk.js";
import { Random } from "./random.js";

/** Thrown by `process.exit`, which must not return. */
export class ProcessExit extends Error {}

/** The state that all computers of one run share. */
export class Kernel {
  readonly clock = new Clock();
  readonly random: Random;
  readonly hosts: Host[] = [];
  /** Uses of interfaces that the simulation lacks. The product may swallow the errors, so they are kept. */
  readonly gaps = new Set<string>();
  #pids = 100;

  constructor(seed: number) {
    this.random = new Random(seed);
  }

  nextPid(): number {
    return this.#pids++;
  }

  /** Records a gap, and returns the error to throw. */
  unsupported(what: string): Error {
    this.gaps.add(what);
    return new Error(`the simulation has no ${what}`);
  }
}

export class Host {
  readonly kernel: Kernel;
  readonly name: string;
  readonly address: string;
  readonly disk: Disk;
  /** By port or socket path. */
  readonly listeners = new Map();
  readonly processes = new Set<Process>();
  /** The programs that `spawn` can start, by name. */
  readonly programs: Record<string, Program> = {};
  /** The variables that its processes start with. */
  readonly environment: Record<string, string> = { PATH: "/usr/bin", HOME: "/root" };
  isOn = false;
  /** No new connection reaches or leaves it. */
  isPartitioned = false;
  /** While this is set, the messages between its daemon and the store wait for it. */
  storeResumes: Promise<void> | undefined;
  bootedAt = 0;
  /** How far its clock is ahead of the simulation's. */
  clockOffsetMs = 0;

  constructor(kernel: Kernel, name: string, address: string) {
    this.kernel = kernel;
    this.name = name;
    this.address = address;
    this.disk = new Disk(this);
    kernel.hosts.push(this);
  }

  /** The date by its own clock, in milliseconds since the epoch. */
  get wall(): number {
    return this.kernel.clock.wall + this.clockOffsetMs;
  }

  powerOn(): void {
    const { disk, kernel } = this;
    this.isOn = true;
    this.bootedAt = kernel.clock.now;
    for (const path of ["/run", "/proc"]) disk.remove(path);
    for (const path of ["/run", "/tmp", "/root", "/dev/shm"]) disk.makeDirectories(path);
    disk.write("/proc/sys/kernel/random/boot_id", kernel.random.bytes(16).toString("hex"));
    disk.write("/proc/sys/net/ipv4/ip_forward", "1\n");
    disk.write("/proc/filesystems", "\tbtrfs\n");
    disk.write("/proc/self/mounts", "cgroup2 /sys/fs/cgroup cgroup2 rw 0 0\n");
    disk.write("/proc/self/mountinfo", "1 0 0:1 / / rw - btrfs /dev/vda rw\n");
    disk.write("/proc/self/cgroup", "0::/flotillad\n");
    disk.write("/proc/self/oom_score_adj", "0\n");
    disk.write("/sys/fs/cgroup/cgroup.controllers", "cpu io memory pids\n");
    for (const path of ["/dev/loop-control", "/dev/null"]) disk.write(path, "");
    for (const name of Object.keys(this.programs)) disk.write(`/usr/bin/${name}`, "");
  }

  powerOff(): void {
    this.isOn = false;
    for (const process of this.processes) process.end(137);
  }
}

/** An external program. It returns its exit status, 0 by default, or throws its error message. */
export type Program = (call: {
  readonly args: string[];
  readonly env: Record<string, string>;
  readonly cwd: string;
  readonly stdin: Readable;
  readonly stdout: Writable;
  readonly process: Process;
}) => unknown;

/** Owns timers, sockets and files. None of its callbacks runs after its end. It emits signals and `end`. */
export class Process extends EventEmitter {
  readonly host: Host;
  readonly pid: number;
  readonly startedAt: number;
  readonly files = new Map<number, { node: Inode; path: string; position: number }>();
  env: Record<string, string>;
  cwd = "/";
  isAlive = true;
  exitCode: number | undefined;
  /** Standard output and standard error, as a terminal would show them. */
  output = "";
  /** Standard output alone. */
  printed = "";
  readonly stdin = Readable.from([]);
  readonly stdout = Object.assign(this.#collector(true), { fd: 1 });
  readonly stderr = Object.assign(this.#collector(false), { fd: 2 });

  constructor(host: Host) {
    super();
    this.setMaxListeners(0);
    this.host = host;
    this.env = host.environment;
    this.pid = host.kernel.nextPid();
    this.startedAt = host.kernel.clock.now;
    host.processes.add(this);
  }

  after(ms: number, run: () => void) {
    return this.host.kernel.clock.after(ms, run, this);
  }

  sleep(ms: number): Promise<void> {
    return this.host.kernel.clock.sleep(ms, this);
  }

  end(exitCode: number): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.exitCode = exitCode;
    this.host.processes.delete(this);
    this.emit("end");
  }

  #collector(isStdout: boolean): Writable {
    return new Writable({
      write: (chunk, _, done) => {
        if (this.isAlive) this.output += chunk;
        if (this.isAlive && isStdout) this.printed += chunk;
        done();
      },
    });
  }
}

/** Names the process that a loaded program runs as. A program may serve several, one after another. */
export interface Slot {
  process: Process;
  /** The replacements of the exports that `bundle.mjs` lists, by name. */
  edges?: object | undefined;
}
