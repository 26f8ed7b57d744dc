import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Client } from "@flotilla/client";
import { expect, it, onTestFinished } from "vitest";
import { createProgram } from "../program.js";
import { type Candidate, complete } from "./complete.js";
import { namesOf } from "./names.js";
import { SCRIPTS } from "./scripts.js";

const api = {
  units: async () => [
    ...["web@.service", "web@1.service", "db.service"].map((name) => ({ name })),
    { name: "shop-api@1.service", compose: { project: "shop", service: "api" } },
    { name: "blog-app@1.service", compose: { project: "blog", service: "app" } },
  ],
  projects: { list: async () => [{ name: "blog" }, { name: "shop" }] },
  machines: async () => [{ id: "113f16a7", name: "n1" }],
} as unknown as Client;

const found = (...words: string[]): Promise<Candidate[]> => {
  const names = namesOf(() => api, { XDG_CONFIG_HOME: "/nowhere" });
  return complete(createProgram({}), words, names);
};

const answers = async (...words: string[]): Promise<string[]> =>
  (await found(...words)).map(({ name }) => name);

it("completes commands, options, choices, and unit and machine names", async () => {
  expect(await answers("lis")).toEqual(["list-machines", "list-unit-files", "list-units"]);
  expect(await answers("kv", "")).toEqual(["del", "get", "help", "put", "save", "watch"]);
  expect(await answers("start", "--repl")).toEqual(["--replace"]);
  expect(await answers("--endpoint", "http://127.0.0.1:1", "stop", "web")).toEqual([
    "web@.service",
    "web@1.service",
  ]);
  expect(await answers("scale", "")).toEqual(["web@.service"]);
  expect(await answers("drain", "")).toEqual(["113f16a7", "n1"]);
  expect(await answers("plan", "dr")).toEqual(["drain"]);
  expect(await answers("token", "create", "ci", "--role", "")).toEqual(["admin", "deploy", "read"]);
  expect(await answers("plan", "drain", "n")).toEqual(["n1"]);
  expect(await answers("plan", "stop", "d")).toEqual(["db.service"]);
  expect(await answers("plan", "rebalance", "")).toEqual([]);
  expect(await answers("list-units", "-o", "")).toEqual(["json", "table", "wide", "yaml"]);
  expect(await answers("list-units", "--output=j")).toEqual(["--output=json"]);
  expect(await answers("exec", "--machine", "n")).toEqual(["n1"]);
  expect(await answers("logs", "-f", "d")).toEqual(["db.service"]);
  expect(await answers("deploy", "")).toEqual([]);
});

it("completes projects, and the services of a deployed project or of its file", async () => {
  expect(await answers("compose", "-p", "")).toEqual(["blog", "shop"]);
  expect(await answers("compose", "up", "--from", "s")).toEqual(["shop"]);
  expect(await answers("project", "show", "b")).toEqual(["blog"]);
  expect(await answers("compose", "-p", "shop", "logs", "-f", "")).toEqual(["api"]);
  expect(await answers("compose", "--project-name=blog", "exec", "a")).toEqual(["app"]);
  expect(await answers("compose", "-p", "blog", "exec", "app", "")).toEqual([]);

  const directory = mkdtempSync(join(tmpdir(), "flotilla-completion-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "compose.yaml");
  writeFileSync(file, "services: { new: { image: a }, debug: { image: a, profiles: [dev] } }");
  expect(await answers("compose", "-f", file, "up", "")).toEqual(["debug", "new"]);
  expect(await answers("compose", "-f", `${file}.gone`, "up", "")).toEqual([]);
  expect(await answers("compose", "-f", "-", "up", "")).toEqual([]);
});

it("describes commands and options", async () => {
  const [cordon] = await found("cord");
  expect(cordon).toEqual({ name: "cordon", description: "stop scheduling new units on a machine" });
  expect((await found("drain", "--at-o"))[0]?.description).toContain("concurrently");
});

/**
 * Returns the shell's completions for a line ending in web@, and the arguments it passed to
 * `flotilla`.
 */
function completed(shell: keyof typeof SCRIPTS, ask: string, ...options: string[]): string[] {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-completion-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const command = join(directory, "flotilla");
  const answer = `#!/bin/sh\necho "$*" > ${directory}/said\nprintf 'web@%s.service\\tsays\\n' 1 2\n`;
  writeFileSync(command, answer, { mode: 0o755 });
  writeFileSync(join(directory, "_flotilla"), SCRIPTS[shell]);
  const file = join(directory, "test");
  writeFileSync(file, `${ask}\ncat ${directory}/said`);
  const env = { PATH: `${directory}:${process.env["PATH"]}`, HOME: directory };
  const said = execFileSync(shell, [...options, file], { encoding: "utf8", env, cwd: directory });
  return said.trim().split("\n");
}

it("completes in bash, which splits words at @", () => {
  const ask = `source _flotilla
COMP_LINE='flotilla stop web@'; COMP_POINT=\${#COMP_LINE}
_flotilla
printf '%s\\n' "\${COMPREPLY[@]}"`;
  expect(completed("bash", ask)).toEqual(["1.service", "2.service", "complete -- stop web@"]);
});

it.skipIf(!existsSync("/usr/bin/zsh"))("completes in zsh, out of a folder of functions", () => {
  const ask = `compadd() { print -l -- \${(P)5} \${(P)3}; }
fpath=(. $fpath); autoload -Uz _flotilla
words=(flotilla stop web@) CURRENT=3
_flotilla`;
  expect(completed("zsh", ask, "-f")).toEqual([
    ...["web@1.service", "web@2.service", "web@1.service  -- says", "web@2.service  -- says"],
    "complete -- stop web@",
  ]);
});

it.skipIf(!existsSync("/usr/bin/fish"))("completes in fish, without the files beside it", () => {
  const ask = `source _flotilla; complete -C "flotilla stop web@"; complete -C "flotilla stop "`;
  const units = ["web@1.service\tsays", "web@2.service\tsays"];
  expect(completed("fish", ask, "-N")).toEqual([...units, ...units, "complete -- stop"]);
});
