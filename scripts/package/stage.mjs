// Copies the built workspaces and their production dependencies into one self-contained tree.
// Packages keep their own directories, so they find their helpers, workers and data files as usual.
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { originFields } from "./origin.mjs";

/** The checkout. */
export const ROOT = realpathSync(fileURLToPath(new URL("../..", import.meta.url)));

const APPS = ["@flotilla/cli", "@flotilla/node"];
/** Files that no program reads at run time. */
const UNUSED = /\.([cm]?ts|map|md|tsbuildinfo)$/;
/** Dependencies are copied on their own. `prebuilds` holds native code for the Bare runtime. */
const SKIPPED = /^(\..*|node_modules|prebuilds)$/;
const LICENSE = /^(licen[sc]e|notice|copying)/i;

/** Reads the package.json of a directory. */
export function manifestOf(directory) {
  return JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
}

/** Fills `directory/dist/node_modules`, in which bin/flotilla and bin/flotillad look for the apps. */
export function stageModules(directory) {
  const modules = join(directory, "dist/node_modules");
  rmSync(modules, { recursive: true, force: true });
  const sources = new Set(APPS.map((name) => locate(name, ROOT)));
  const workspaces = new Map();
  // A Set's iterator also visits the entries that are added meanwhile.
  for (const source of sources) {
    const manifest = manifestOf(source);
    const isWorkspace = !relative(ROOT, source).includes("node_modules");
    if (isWorkspace) workspaces.set(source, manifest.name);
    const target = join(modules, placeOf(source, workspaces));
    if (isWorkspace) copyWorkspace(source, target, manifest);
    else copy(source, target);
    for (const name of requiredBy(manifest)) sources.add(locate(name, source));
  }
}

/** Writes the whole package, as npm installs it, into a directory. */
export function stagePackage(directory) {
  const { name, version, description, license, type, engines, bin } = manifestOf(ROOT);
  for (const file of [
    "LICENSE",
    "NOTICE",
    "README.md",
    "bin/package.json",
    ...Object.values(bin),
  ]) {
    copyFile(join(ROOT, file), join(directory, file));
  }
  const manifest = {
    name,
    version,
    description,
    license,
    type,
    engines,
    bin,
    ...originFields(ROOT),
  };
  writeFileSync(join(directory, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  stageModules(directory);
}

/**
 * Optional dependencies are left out: most are native code, and the package runs on any CPU. So the
 * apps list openpgp themselves.
 */
function requiredBy({ dependencies = {}, peerDependencies = {}, ...manifest }) {
  const isOptional = (name) =>
    manifest.peerDependenciesMeta?.[name]?.optional ||
    manifest.optionalDependencies?.[name] !== undefined;
  return Object.keys({ ...dependencies, ...peerDependencies }).filter(
    (name) => !isOptional(name) && !name.startsWith("@types/"),
  );
}

/** Finds a package as Node does. */
function locate(name, from) {
  for (let directory = from; directory.startsWith(ROOT); directory = dirname(directory)) {
    const candidate = join(directory, "node_modules", name);
    if (existsSync(candidate)) return realpathSync(candidate);
    if (directory === ROOT) break;
  }
  throw new Error(`cannot find ${name}, which ${from} needs\n  hint: run npm install`);
}

/** Keeps npm's nesting, so that each package gets the versions that it has in the checkout. */
function placeOf(source, workspaces) {
  for (const [directory, name] of workspaces) {
    if (`${source}/`.startsWith(`${directory}/`)) return join(name, relative(directory, source));
  }
  const place = relative(join(ROOT, "node_modules"), source);
  if (place.startsWith("..")) throw new Error(`cannot package ${source}: it is outside ${ROOT}`);
  return place;
}

function copyWorkspace(source, target, { name, files }) {
  if (!existsSync(join(source, "dist"))) {
    throw new Error(`${name} is not built\n  hint: run npm run build`);
  }
  const entries = files.filter(
    (entry) =>
      !/^(src|docs|examples|CHANGELOG\.md)$/.test(entry) && existsSync(join(source, entry)),
  );
  for (const entry of ["package.json", ...entries]) copy(join(source, entry), join(target, entry));
}

function copy(source, target) {
  if (!statSync(source).isDirectory()) return copyFile(source, target);
  for (const entry of readdirSync(source)) {
    if (SKIPPED.test(entry)) continue;
    if (UNUSED.test(entry) && !LICENSE.test(entry)) continue;
    copy(join(source, entry), join(target, entry));
  }
}

/** Any user may run the result, whatever the umask of the checkout. */
function copyFile(source, target) {
  mkdirSync(dirname(target), { recursive: true });
  copyFileSync(source, target);
  chmodSync(target, statSync(source).mode & 0o100 ? 0o755 : 0o644);
}
