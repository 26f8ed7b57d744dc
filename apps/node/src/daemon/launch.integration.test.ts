// Starts the built daemon from a copy of its package, whose cache no other test shares.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";

const PACKAGE = join(import.meta.dirname, "../..");
const TIME_LIMIT_MS = 120_000;
let copy: string;
let bundle: string;
let cache: string;

beforeEach(() => {
  copy = mkdtempSync(join(tmpdir(), "flotilla-launch-"));
  bundle = join(copy, "dist/bundle.cjs");
  cache = join(copy, "dist/.code-cache/flotillad");
  const filter = (path) => !/\.(map|d\.ts|code-cache)$/.test(path);
  for (const entry of ["package.json", "bin", "dist"]) {
    cpSync(join(PACKAGE, entry), join(copy, entry), { recursive: true, filter });
  }
  symlinkSync(join(PACKAGE, "../../node_modules"), join(copy, "node_modules"));
});
afterEach(() => rmSync(copy, { recursive: true }));

/** Runs a daemon until it is up, and expects a clean exit. V8 would report a flag that it lacks. */
async function startAndStop() {
  const daemon = spawn(process.execPath, [join(copy, "bin/flotillad.js"), "--dev"], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  const errors = text(daemon.stderr);
  onTestFinished(() => void daemon.kill("SIGKILL"));
  const exited = once(daemon, "exit");
  let output = "";
  daemon.stdout.on("data", (chunk) => {
    const wasUp = output.includes("--dev is up");
    output += chunk;
    if (!wasUp && output.includes("--dev is up")) daemon.kill("SIGTERM");
  });
  expect(await exited, await errors).toEqual([0, null]);
  expect(await errors).not.toContain("flag");
}

/** A cache that is not accepted is replaced. */
async function isAccepted() {
  const { ino } = statSync(cache);
  await startAndStop();
  return statSync(cache).ino === ino;
}

it(
  "saves a cache once a daemon is up, and reuses it until it is damaged or outdated",
  async () => {
    spawnSync(process.execPath, [join(copy, "bin/flotillad.js"), "--version"]);
    expect(existsSync(cache)).toBe(false);
    await startAndStop();
    expect(await isAccepted()).toBe(true);

    const saved = readFileSync(cache);
    const middle = saved.length >> 1;
    writeFileSync(cache, saved.fill(0xff, middle, middle + 4_096));
    expect(await isAccepted()).toBe(false);

    // V8 by itself would accept the cache of any source of the same length.
    const source = readFileSync(bundle, "latin1");
    writeFileSync(bundle, source.replace("//! src/daemon/", "//! SRC/daemon/"), "latin1");
    expect(await isAccepted()).toBe(false);
  },
  TIME_LIMIT_MS,
);

it(
  "starts if the cache can be neither read nor written",
  async () => {
    mkdirSync(join(cache, "in-the-way"), { recursive: true });
    await startAndStop();
  },
  TIME_LIMIT_MS,
);

it.runIf(canChangeUser)(
  "writes nothing into the installation of another user",
  async () => {
    chownSync(join(copy, "dist"), 1_000, 1_000);
    await startAndStop();
    expect(existsSync(join(cache, ".."))).toBe(false);
  },
  TIME_LIMIT_MS,
);

it("names functions in a stack trace, at positions that lead to their source files", () => {
  appendFileSync(bundle, `\nprocess.stdout.write = () => { throw new Error("no terminal"); };`);
  const program = join(copy, "bin/flotillad.js");
  const { stderr } = spawnSync(process.execPath, [program, "--version"], { encoding: "utf8" });
  const [, line, column] = /at printVersion \(.*bundle\.cjs:(\d+):(\d+)/.exec(stderr) ?? [];
  const source = readFileSync(bundle, "utf8").split("\n");
  expect(source[Number(line) - 1].slice(Number(column) - 1)).toMatch(/^write\(/);
  const linesBefore = source.slice(0, Number(line) - 1).join("\n");
  expect(linesBefore.match(/\/\/! .*/g).at(-1)).toBe("//! src/daemon/print-version.ts");
});

it(
  "finds each library that the bundle loads later",
  () => {
    // A long line is broken anywhere, also within a string.
    const source = readFileSync(bundle, "utf8").replaceAll(/\\?\n/g, "");
    const loads = source.match(
      /require\("node:module"\)\.createRequire\(require\.resolve\("[^"]+"\)\)\("[^"]+"\)|require\("[^".][^"]*"\)/g,
    );
    const used = [...new Set(loads)].filter((load) => !load.includes("proto-loader"));
    expect(used.join()).toContain('("undici")');
    // x509 needs this first, as in the daemon.
    const program = ['require("reflect-metadata")', ...used].join(";\n");
    const options = { cwd: copy, encoding: "utf8" } as const;
    const { status, stderr } = spawnSync(process.execPath, ["-e", program], options);
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  },
  TIME_LIMIT_MS,
);
