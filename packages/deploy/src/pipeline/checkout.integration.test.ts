import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readCheckout } from "./checkout.js";

const ENVIRONMENT = { PATH: process.env.PATH };

/** A repository without a commit, whose project is in `shop`. */
function repository() {
  const { path: root, remove } = mkdtempDisposableSync(join(tmpdir(), "checkout-"));
  onTestFinished(remove);
  const identity = ["-c", "user.name=ann", "-c", "user.email=ann@localhost"];
  const git = (...args) =>
    execFileSync("git", [...identity, ...args], { cwd: root, env: ENVIRONMENT, encoding: "utf8" });
  const write = (name, text) => writeFileSync(join(root, name), text);
  mkdirSync(join(root, "shop"));
  write("shop/compose.yaml", "one");
  git("init", "--quiet");

  function commit() {
    git("add", ".");
    git("commit", "--quiet", "--message=Add the shop");
    return git("rev-parse", "HEAD").trim();
  }
  const read = (environment = ENVIRONMENT) => readCheckout(join(root, "shop"), environment);
  return { root, git, write, commit, read };
}

it("marks edited and new files, but only in the project's directory", async () => {
  const { root, write, commit: makeCommit, read } = repository();
  const commit = makeCommit();
  write("notes", "elsewhere");
  expect(await read({ ...ENVIRONMENT, GIT_DIR: join(root, "other") })).toEqual({ commit });
  write("shop/compose.yaml", "two");
  expect(await read()).toEqual({ commit, isDirty: true });
  write("shop/compose.yaml", "one");
  write("shop/compose.override.yaml", "new");
  expect(await read()).toEqual({ commit, isDirty: true });
});

it("has nothing without a commit, or without Git", async () => {
  const { root, commit, read } = repository();
  expect(await read()).toEqual({});
  commit();
  expect(await read({ PATH: root })).toEqual({});
});

it("runs no program that the repository configures", async () => {
  const { root, git, write, commit: makeCommit, read } = repository();
  write(".gitattributes", "* filter=own.one\n");
  const commit = makeCommit();
  const marker = join(root, "ran");
  git("config", "core.fsmonitor", `touch ${marker}; false`);
  git("config", "filter.own.one.clean", `touch ${marker}; cat`);
  git("config", "filter.own.one.required", "true");
  write("shop/compose.yaml", "two");
  expect(await read()).toEqual({ commit, isDirty: true });
  expect(existsSync(marker)).toBe(false);
});
