import { execFileSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { afterEach, beforeEach, expect, it } from "vitest";

const COMMAND = join(import.meta.dirname, "../bin/flotilla.js");
let home: string;
let cache: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "flotilla-home-"));
  cache = join(home, ".cache/flotilla/code/other");
});
afterEach(() => rmSync(home, { recursive: true }));

function run(...nodeFlags: string[]) {
  const args = [...nodeFlags, COMMAND, "version"];
  const output = execFileSync(process.execPath, args, { env: { HOME: home }, encoding: "utf8" });
  expect(output).toMatch(/^flotilla version \d/);
}

/** A cache that is not accepted is replaced. */
function isAccepted() {
  const { ino } = statSync(cache);
  run();
  return statSync(cache).ino === ino;
}

it("reuses its code cache, unless that is writable by others, outdated or truncated", () => {
  run();
  expect(isAccepted()).toBe(true);
  chmodSync(cache, 0o666);
  expect(isAccepted()).toBe(false);
  writeFileSync(cache, readFileSync(cache).fill("0", 1, 2));
  expect(isAccepted()).toBe(false);
  writeFileSync(cache, readFileSync(cache).subarray(0, 10_000));
  expect(isAccepted()).toBe(false);
});

it("keeps a cache for each frequent verb of flotilla docker", () => {
  for (const words of [["ps"], ["compose", "up"]]) {
    execFileSync(process.execPath, [COMMAND, "docker", ...words, "--help"], {
      env: { HOME: home },
    });
  }
  expect(readdirSync(join(cache, ".."))).toEqual(["docker-ps", "docker-up"]);
});

/** Returns Node's own modules that a command has loaded when it exits. */
function builtInsOf(...words: string[]) {
  const preload = join(home, "report.cjs");
  writeFileSync(
    preload,
    'process.on("exit", () => console.log(process.moduleLoadList.join("\\n")));',
  );
  const args = ["--require", preload, COMMAND, ...words];
  return execFileSync(process.execPath, args, { env: { HOME: home }, encoding: "utf8" });
}

it.each(["docker compose up", "list-machines", "--endpoint unix:///none list-units"])(
  "starts %s without DNS, TLS or compression",
  (command) => {
    const loaded = builtInsOf(...command.split(" "), "--help");
    expect(loaded).toMatch(/^NativeModule http$/m);
    expect(loaded).not.toMatch(/^NativeModule (dns\/promises|tls|zlib)$/m);
  },
);

it("builds a bundle whose modules share one hidden class", () => {
  const bundle = readFileSync(join(COMMAND, "../../dist/bundle.cjs"), "utf8");
  expect(bundle.match(/__esm\(\{initialize\(/g)?.length).toBeGreaterThan(500);
});

it.runIf(canChangeUser)("writes nothing into the home of another user", () => {
  chownSync(home, 1_000, 1_000);
  run();
  expect(existsSync(join(home, ".cache"))).toBe(false);
});

it("runs from its modules on a Node that cannot require them", () => {
  run("--no-experimental-require-module");
  expect(existsSync(cache)).toBe(false);
});
