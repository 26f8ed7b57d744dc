import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";

/** The export condition of a package's sources, which spares the cluster tier the build of declarations. */
const SOURCE = "@flotilla/source";

const readJson = (path: string) => JSON.parse(readFileSync(path, "utf8"));

export const surfaceFixture = (release: string): string =>
  join(import.meta.dirname, `fixtures/surface-${release}.txt`);

/** The lines of {@link surfaceOf} that a release added to those of earlier releases. */
export const recordedSurface = (release: string): string[] =>
  readFileSync(surfaceFixture(release), "utf8").trimEnd().split("\n");

/** Everything that a program may rely on in the checkout at `root`, one sorted line each. */
export async function surfaceOf(root: string): Promise<string[]> {
  const lines = [...exportsOf(root), ...routesOf(root), ...(await flagsOf(root))];
  return [...new Set(lines)].sort();
}

/** Entry points and programs of the published packages, their exports, and the members of those. */
function* exportsOf(root: string): Generator<string> {
  const entries = new Map<string, string>();
  for (const folder of ["packages", "apps"]) {
    for (const workspace of readdirSync(join(root, folder))) {
      const manifest = join(root, folder, workspace, "package.json");
      if (!existsSync(manifest)) continue;
      const { name, private: isPrivate, exports = {}, bin = {} } = readJson(manifest);
      if (isPrivate) continue;
      for (const program of Object.keys(bin)) yield `bin ${name} ${program}`;
      for (const [subpath, { [SOURCE]: source }] of Object.entries(exports)) {
        if (subpath === "./internal") continue;
        yield `entry ${join(name, subpath)}`;
        if (source) entries.set(join(name, subpath), join(root, folder, workspace, source));
      }
    }
  }
  const program = ts.createProgram([...entries.values()], {
    module: ts.ModuleKind.NodeNext,
    customConditions: [SOURCE],
    noLib: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  for (const [entry, file] of entries) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!;
    for (const exported of checker.getExportsOfModule(module)) {
      const isAlias = exported.flags & ts.SymbolFlags.Alias;
      const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
      const kind = symbol.flags & ts.SymbolFlags.Value ? "value" : "type";
      yield `${kind} ${entry} ${exported.name}`;
      if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) continue;
      for (const member of checker.getDeclaredTypeOfSymbol(symbol).getProperties()) {
        const isOurs = !member.declarations?.[0]?.getSourceFile().fileName.includes("node_modules");
        if (isOurs && /^[a-z]/i.test(member.name)) {
          yield `member ${entry} ${exported.name}.${member.name}`;
        }
      }
    }
  }
}

/** Routes with their parameters. Their JSON fields are members of the client's types. */
function* routesOf(root: string): Generator<string> {
  const { paths } = readJson(join(root, "packages/client/openapi.json"));
  for (const [path, methods] of Object.entries<object>(paths)) {
    for (const [method, { parameters = [] }] of Object.entries(methods)) {
      yield `route ${method} ${path}`;
      for (const { name } of parameters) yield `route ${method} ${path} ${name}`;
    }
  }
}

async function flagsOf(root: string): Promise<string[]> {
  const { OPTIONS } = await import(join(root, "apps/node/src/index.ts"));
  const { FLAG_GROUPS } = await import(join(root, "apps/node/src/etcd/flags/specs.ts"));
  const { createProgram } = await import(join(root, "apps/cli/src/program.ts"));
  const etcd = Object.values<object>(FLAG_GROUPS).flatMap((group) => Object.keys(group));
  return [
    ...Object.keys(OPTIONS).map((name) => `flag flotillad --${name}`),
    ...etcd.map((name) => `flag etcd --${name}`),
    ...commandsOf(createProgram({}), ""),
  ];
}

function* commandsOf(command, parent: string): Generator<string> {
  const words = `${parent} ${command.name()}`;
  for (const name of [command.name(), ...command.aliases()]) yield `command${parent} ${name}`;
  for (const { long, short } of command.options) {
    for (const flag of [long, short]) if (flag) yield `flag${words} ${flag}`;
  }
  for (const child of command.commands) yield* commandsOf(child, words);
}
