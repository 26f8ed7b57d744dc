// `npm run package:measure [-- CHECKOUT]`: prints each library's installed size and the cost of importing each entry
// point. With another built checkout, it prints that one's figures first, and the change. It needs the npm registry.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { installProject, LIBRARIES, packLibraries } from "./libraries.mjs";
import { ROOT } from "./stage.mjs";

const ROUNDS = Number(process.env.ROUNDS ?? 15);
/** A pattern for the entry points to measure. */
// biome-ignore lint/suspicious/noUndeclaredEnvVars: turbo does not run this script
const ONLY = new RegExp(process.env.ONLY ?? "");
/** Optional peers, without which some entry points do not load. They do not count towards the size. */
const PEERS = { discovery: ["undici@8", "@grpc/grpc-js@1"] };
/** Prints the import's CPU time, and the third-party CommonJS packages that it loaded. */
const PROBE = `
const before = process.cpuUsage();
await import(process.argv[1]);
const { user, system } = process.cpuUsage(before);
const { cache } = process.getBuiltinModule("node:module").createRequire(process.cwd() + "/");
const names = Object.keys(cache).map((path) => /.*node_modules.((?:@[^/]+.)?[^/]+)/.exec(path)?.[1]);
console.log(JSON.stringify({ ms: (user + system) / 1000, loaded: [...new Set(names)] }));
`;

function megabytesOf(directory) {
  const files = readdirSync(directory, { recursive: true }).map((name) =>
    statSync(join(directory, name)),
  );
  return files.reduce((sum, stats) => sum + (stats.isFile() ? stats.size : 0), 0) / 1e6;
}

function probe(cwd, entry) {
  const args = ["--input-type=module", "-e", PROBE, entry];
  return JSON.parse(execFileSync(process.execPath, args, { cwd, env: {}, encoding: "utf8" }));
}

function print(label, figures, unit, note = "") {
  const text = figures.map((one) =>
    (one === undefined ? "-" : `${one.toFixed(2)} ${unit}`).padStart(10),
  );
  const change =
    figures[0] && figures[1] ? `${(100 * (figures[1] / figures[0] - 1)).toFixed(1)}%` : "";
  console.log(label.padEnd(32), ...text, change.padStart(7), note);
}

const checkouts = [...process.argv.slice(2, 3).map((path) => resolve(path)), ROOT];
const work = mkdtempSync(join(tmpdir(), "flotilla-measure-"));
try {
  const packs = [];
  for (const [i, checkout] of checkouts.entries())
    packs.push(await packLibraries(checkout, join(work, `${i}`)));
  for (const library of LIBRARIES) {
    const name = `@flotilla/${library}`;
    const subpaths = Object.keys(packs.at(-1).get(name).manifest.exports).filter(
      (subpath) => !/\.json$|internal/.test(subpath) && ONLY.test(name + subpath.slice(1)),
    );
    if (subpaths.length === 0) continue;
    const sides = packs
      .map((packed, i) => ({ packed, project: join(work, `${i}`, library) }))
      .filter(({ packed }) => packed.has(name));
    for (const { packed, project } of sides) await installProject(packed, [name], project);
    print(
      `${name} installed`,
      sides.map(({ project }) => megabytesOf(join(project, "node_modules"))),
      "MB",
    );
    for (const { packed, project } of library in PEERS ? sides : []) {
      await installProject(packed, [name, ...PEERS[library]], project);
    }
    for (const subpath of subpaths) {
      const entry = name + subpath.slice(1);
      // The sides alternate, and the best run counts, so that other load on the machine affects neither.
      const best = sides.map(() => undefined);
      for (let round = 0; round < ROUNDS; round++) {
        for (const [i, { packed, project }] of sides.entries()) {
          if (!(subpath in packed.get(name).manifest.exports)) continue;
          const result = probe(project, entry);
          if (best[i] === undefined || result.ms < best[i].ms) best[i] = result;
        }
      }
      print(
        entry,
        best.map((one) => one?.ms),
        "ms",
        best.at(-1).loaded.slice(0, 4).join(" "),
      );
    }
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
