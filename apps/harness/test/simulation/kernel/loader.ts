// Loads a bundle of the product with simulated built-in modules and globals.
import crypto from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { Transform } from "node:stream";
import { compileFunction } from "node:vm";
import zlib from "node:zlib";
import { globalsOf } from "./globals.js";
import type { Slot } from "./host.js";
import { childProcessModule } from "./node-child-process.js";
import { fsModules } from "./node-fs.js";
import { Agent, netModules } from "./node-net.js";

/** Built-in modules that do no I/O. */
const PURE = /^(assert|buffer|events|querystring|readline|stream|string_decoder|url|util)(\/|$)/;
/** Libraries that would open real connections. */
const CONNECTING = ["undici", "dbus-native", "acme-client"];

function timersModule({ setTimeout, setImmediate }) {
  const wait = (schedule, value, signal?: AbortSignal) =>
    new Promise((resolve, reject) => {
      const onAbort = () => {
        timer.close();
        const error = new Error("The operation was aborted", { cause: signal.reason });
        reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
      };
      const timer = schedule(() => {
        signal?.removeEventListener("abort", onAbort);
        resolve(value);
      });
      if (signal?.aborted) onAbort();
      else signal?.addEventListener("abort", onAbort);
    });
  return {
    setTimeout: (ms, value, options) => wait((run) => setTimeout(run, ms), value, options?.signal),
    setImmediate: (value, options) => wait(setImmediate, value, options?.signal),
  };
}

function cryptoModule(slot: Slot, randomUUID: () => string) {
  const random = () => slot.process.host.kernel.random;
  return {
    ...crypto,
    randomUUID,
    randomBytes: (count) => random().bytes(count),
    randomInt: (low, high) =>
      high === undefined ? random().between(0, low - 1) : random().between(low, high - 1),
    // The real one runs on another thread, and is slow by design.
    scrypt(password, salt, length, ...rest) {
      const key = Buffer.from(crypto.hkdfSync("sha256", password, salt, "", length));
      slot.process.after(1, () => rest.at(-1)(null, key));
    },
  };
}

/** Node compresses on other threads, whose timing a seed does not decide. */
function zlibModule(slot: Slot) {
  function streamOf(convert) {
    const chunks = [];
    return new Transform({
      transform: (chunk, _, done) => done(void chunks.push(chunk)),
      flush: (done) => done(null, convert(Buffer.concat(chunks))),
    });
  }
  const { gzipSync, gunzipSync, deflateSync, inflateSync, crc32, constants } = zlib;
  return {
    gzipSync,
    gunzipSync,
    deflateSync,
    inflateSync,
    crc32,
    constants,
    gzip: (data, ...rest) => slot.process.after(0, () => rest.at(-1)(null, gzipSync(data))),
    createGzip: () => streamOf(gzipSync),
    createGunzip: () => streamOf(gunzipSync),
  };
}

function osModule(slot: Slot) {
  const host = () => slot.process.host;
  return {
    constants: os.constants,
    devNull: "/dev/null",
    EOL: "\n",
    arch: () => "x64",
    release: () => "6.1.0",
    endianness: () => "LE",
    homedir: () => "/root",
    tmpdir: () => "/tmp",
    loadavg: () => [0, 0, 0],
    totalmem: () => 2 ** 33,
    freemem: () => 2 ** 32,
    availableParallelism: () => 4,
    hostname: () => host().name,
    uptime: () => (host().kernel.clock.now - host().bootedAt) / 1_000,
    userInfo: () => ({ username: "root", uid: 0, gid: 0, homedir: "/root", shell: "/bin/sh" }),
    networkInterfaces: () => ({ eth0: [{ address: host().address, family: "IPv4" }] }),
  };
}

function pathModule(slot: Slot) {
  const resolve = (...parts) => path.resolve(slot.process.cwd, ...parts);
  return { ...path, resolve, relative: (from, to) => path.relative(resolve(from), resolve(to)) };
}

/** A member that the simulation lacks can be imported. Calling it is recorded as a gap. */
function guarded(slot: Slot, name: string, members: object) {
  return new Proxy(members, {
    get(_, member: string) {
      if (member in members || member === "__esModule" || member === "then") return members[member];
      // biome-ignore lint/complexity/useArrowFunction: it may be called with new, or extended
      return function () {
        throw slot.process.host.kernel.unsupported(`${name}.${member}`);
      };
    },
  });
}

/** One of the bundles that `bundle.mjs` writes. */
export class Bundle {
  readonly #file: string;
  readonly #require: NodeJS.Require;
  #compiled;

  /** `sources` is the checkout whose libraries it uses. */
  constructor(file: string, sources: string) {
    this.#file = file;
    this.#require = createRequire(path.join(sources, "apps/node/package.json"));
  }

  /** Evaluates the bundle anew, and returns its exports. It gets its slot from `require("simulation")`. */
  load(slot: Slot) {
    const globals = globalsOf(slot);
    const { fs, promises } = fsModules(slot);
    const ownPackage = Object.assign((name) => this.#require(name), {
      resolve: (name) => `/${name}`,
    });
    const modules = {
      ...netModules(slot),
      fs,
      "fs/promises": promises,
      "timers/promises": timersModule(globals),
      child_process: childProcessModule(slot),
      crypto: cryptoModule(slot, globals.crypto.randomUUID),
      "dns/promises": { lookup: async (address) => [{ address, family: 4 }] },
      https: { Agent },
      module: { createRequire: () => ownPackage },
      os: osModule(slot),
      path: pathModule(slot),
      process: globals.process,
      tls: { TLSSocket: class {} },
      zlib: zlibModule(slot),
    };
    const require = (specifier: string) => {
      if (specifier === "simulation") return slot;
      const name = specifier.replace(/^node:/, "");
      const isLibrary = name === specifier && !CONNECTING.includes(name);
      return isLibrary || PURE.test(name)
        ? this.#require(specifier)
        : guarded(slot, name, modules[name] ?? {});
    };
    const names = ["module", "require", ...Object.keys(globals)];
    const options = { filename: this.#file };
    this.#compiled ??= compileFunction(readFileSync(this.#file, "utf8"), names, options);
    const module = { exports: {} };
    this.#compiled(module, require, ...Object.values(globals));
    return module.exports;
  }
}
