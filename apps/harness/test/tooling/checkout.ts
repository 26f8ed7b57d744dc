// A small git checkout with the real test scripts and a few test files of its own.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { temporaryDirectory } from "../support.js";

const COPIED = ["scripts", "vitest.base.ts", "vitest.config.ts", ".gitignore"];

export class Checkout {
  readonly directory = join(temporaryDirectory(), "checkout");

  /** Commits the files, which are given by their paths. */
  constructor(files: Record<string, string>) {
    this.write(files);
    this.git("init", "--initial-branch=main");
    this.commit();
  }

  /** Returns a checkout whose test commands work. They build nothing and install nothing. */
  static withScripts(files: Record<string, string>): Checkout {
    const checkout = new Checkout({ "package.json": '{ "type": "module" }', ...files });
    const at = (path: string) => join(checkout.directory, path);
    for (const path of COPIED) cpSync(join(REPOSITORY, path), at(path), { recursive: true });
    checkout.write({ "scripts/install-test-tools.sh": "" });
    for (const folder of ["node_modules/.bin", "apps/harness", "packages"]) {
      mkdirSync(at(folder), { recursive: true });
    }
    for (const path of ["node_modules/vitest", "node_modules/.bin/vitest"]) {
      symlinkSync(join(REPOSITORY, path), at(path));
    }
    symlinkSync("/bin/true", at("node_modules/.bin/turbo"));
    checkout.commit();
    return checkout;
  }

  write(files: Record<string, string>): void {
    for (const [path, content] of Object.entries(files)) {
      const file = join(this.directory, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, content);
    }
  }

  git(...args: string[]): string {
    const settings = ["user.name=Test", "user.email=test@localhost", "commit.gpgSign=false"];
    const options = settings.flatMap((setting) => ["-c", setting]);
    return execFileSync("git", [...options, ...args], { cwd: this.directory, encoding: "utf8" });
  }

  commit(): void {
    this.git("add", "--all");
    this.git("commit", "--message=Change");
  }

  /** Starts a test command. `kill` signals its process group, as a terminal does. */
  start(...args: string[]) {
    const child = spawn(process.execPath, ["scripts/test/main.mjs", ...args], {
      cwd: this.directory,
      env: { PATH: process.env.PATH, NO_COLOR: "1" },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    const kill = (signal: NodeJS.Signals = "SIGKILL") => {
      if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, signal);
    };
    onTestFinished(() => kill());
    const ended = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]).then(
      ([[code], stdout, stderr]) => ({ code, output: stdout + stderr }),
    );
    return { kill, ended };
  }

  /** Runs a test command to its end. */
  run(...args: string[]) {
    return this.start(...args).ended;
  }
}
