// Packs the libraries of a built checkout, and installs each in a project of its own, as a user would.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { withoutNpmSettings } from "./install.mjs";

/** The folders in packages/ that are meant to be used without the rest of Flotilla. */
export const LIBRARIES = [
  "client",
  "compose",
  "container",
  "discovery",
  "image",
  "kv",
  "kv-client",
  "raft",
  "scheduler",
  "units",
];

function npm(args, cwd) {
  const env = withoutNpmSettings(process.env);
  return promisify(execFile)("npm", args, { cwd, env, maxBuffer: 2 ** 26 });
}

/** Returns the tarball and the manifest of each library and of its siblings, by package name. */
export async function packLibraries(checkout, directory) {
  await mkdir(directory, { recursive: true });
  // An older checkout lacks the newer libraries.
  const folders = [...LIBRARIES, "runtime-api"]
    .filter((name) => existsSync(join(checkout, "packages", name)))
    .map((name) => `--workspace=packages/${name}`);
  const flags = ["--json", "--ignore-scripts", `--pack-destination=${directory}`];
  const { stdout } = await npm(["pack", ...flags, ...folders], checkout);
  const packed = new Map();
  for (const { name, filename } of JSON.parse(stdout)) {
    const path = join(checkout, name.replace("@flotilla", "packages"), "package.json");
    const manifest = JSON.parse(await readFile(path, "utf8"));
    packed.set(name, { tarball: join(directory, filename), manifest });
  }
  return packed;
}

/** Creates a project with these packages. Flotilla's come from the tarballs, and others from npm. */
export async function installProject(packed, wanted, directory) {
  const names = new Set(wanted);
  for (const name of names) {
    for (const dependency of Object.keys(packed.get(name)?.manifest.dependencies ?? {})) {
      if (dependency.startsWith("@flotilla/")) names.add(dependency);
    }
  }
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, "package.json"), JSON.stringify({ type: "module" }));
  const sources = [...names].map((name) => packed.get(name)?.tarball ?? name);
  const flags = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  await npm(["install", ...flags, ...sources], directory);
}
