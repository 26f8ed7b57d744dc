import { execFileSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { installedBuilds, newestPath } from "../../../../../../scripts/tested-programs.mjs";
import { recordOfDamage } from "../damage.js";
import { checkData } from "../restic/check.js";
import { Restic } from "../restic/restic.js";
import { restoreReadable } from "../restic/salvage.js";
import { savePath } from "../restic/transfer.js";
import { fillFromLayers } from "./fill.js";

const { signal } = new AbortController();
const ODD = "odd/a: b\n[*]\xff.jpg";
const bytesOf = (path: string) => Buffer.from(path, "latin1");
const textOf = (path: string) => bytesOf(path).toString();

/** Returns the content of each file, by its relative path. */
function filesIn(root: string, subpath = ""): Record<string, string> {
  const files = {};
  for (const name of fs.readdirSync(bytesOf(`${root}/${subpath}`), "latin1")) {
    const file = bytesOf(`${root}/${subpath}${name}`);
    if (fs.lstatSync(file).isDirectory()) Object.assign(files, filesIn(root, `${subpath}${name}/`));
    else files[textOf(subpath + name)] = sha256(fs.readFileSync(file));
  }
  return files;
}

function sha256(content: Buffer | string): string {
  return createHash("sha256").update(content).digest("hex");
}

/** Backs up a library. The files of `first` are saved beforehand, so they have a pack of their own. */
async function backUp(PATH: string, first: Record<string, number>, prepare = (_source) => {}) {
  const work = fs.mkdtempSync(join(tmpdir(), "damage-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    fs.rmSync(work, { recursive: true });
  });
  vi.stubEnv("PATH", PATH);
  const source = join(work, "source");
  const write = (sizes: Record<string, number>) => {
    for (const [path, size] of Object.entries(sizes)) {
      fs.mkdirSync(dirname(join(source, path)), { recursive: true });
      fs.writeFileSync(bytesOf(join(source, path)), randomBytes(size));
    }
  };
  const location = join(work, "repository");
  const restic = await Restic.open({ location, password: "p" }, work);
  await restic.run(["init"], { signal });
  const job = { signal, report: async () => undefined, label: "data", tags: {}, isUrgent: true };
  write(first);
  await savePath(restic, source, job);
  const [index] = fs.readdirSync(join(location, "index"));
  const { packs } = await restic.query(["cat", "index", index], signal);
  const packOf = (type: string) => {
    const { id, blobs } = packs.find((pack) => pack.blobs[0].type === type);
    const file = join(location, "data", id.slice(0, 2), id);
    fs.chmodSync(file, 0o600);
    return { id, file, blobs: blobs.toSorted((a, b) => a.offset - b.offset) };
  };
  write({ "good/one.jpg": 50_000, "two.jpg": 50_000 });
  prepare(source);
  const { snapshot } = await savePath(restic, source, job);
  fs.rmSync(join(work, "cache"), { recursive: true });

  const target = join(work, "target");
  fs.mkdirSync(target);
  const restore = (from?: string) =>
    fillFromLayers(restic, [{ id: snapshot, to: "", from }], target, signal);
  /** Expects that a restore names just these paths, has nothing at them, and has all other files. */
  async function expectMissing(paths: string[], from?: string) {
    const missing = await restore(from);
    expect(missing.toSorted()).toEqual(paths.toSorted());
    const all = Object.entries(filesIn(join(source, from ?? "")));
    const others = all.filter(([path]) => !paths.some((lost) => path.startsWith(lost)));
    expect(filesIn(target)).toEqual(Object.fromEntries(others));
    for (const path of paths) expect(fs.existsSync(join(target, path))).toBe(false);
  }
  const data = packOf("data");
  return { restic, snapshot, source, target, data, trees: packOf("tree"), restore, expectMissing };
}

function flip(file: string, { offset }): void {
  const descriptor = fs.openSync(file, "r+");
  fs.writeSync(descriptor, "rot!", offset + 20);
  fs.closeSync(descriptor);
}

describe.runIf(canChangeUser).each(installedBuilds("restic"))(
  "restic $version",
  { timeout: 600_000 },
  ({ PATH }) => {
    it("loses only the file with a flipped blob, under all of its names", async () => {
      const addLink = (source) => fs.linkSync(bytesOf(join(source, ODD)), join(source, "zlink"));
      const { data, restic, expectMissing } = await backUp(PATH, { [ODD]: 9 << 20 }, addLink);
      flip(data.file, data.blobs[0]);
      await expectMissing([textOf(ODD), "zlink"]);
      const damage = await checkData(restic, signal, async () => undefined);
      expect(damage.corruptPacks).toEqual([data.id]);
    });

    it("leaves no part of a sparse file with a flipped blob", async () => {
      const addHole = (source) => fs.truncateSync(join(source, "disk"), 32 << 20);
      const { data, expectMissing } = await backUp(PATH, { disk: 9 << 20 }, addHole);
      const { blobs } = data;
      for (const blob of blobs) flip(data.file, blob);
      await expectMissing(["disk"]);
    });

    it("keeps the files before the end of a truncated pack", async () => {
      const sizes = { a: 50_000, b: 50_000, c: 50_000, d: 50_000 };
      const { data, source, expectMissing } = await backUp(PATH, sizes);
      fs.truncateSync(data.file, data.blobs[2].offset + 100);
      const lost = data.blobs.slice(2).map(({ id }) => id);
      const files = Object.entries(filesIn(source));
      await expectMissing(files.flatMap(([path, id]) => (lost.includes(id) ? path : [])));
    });

    it("loses only the files of a missing pack", async () => {
      const { data, expectMissing } = await backUp(PATH, { "a/b": 50_000, c: 50_000 });
      fs.rmSync(data.file);
      await expectMissing(["a/b", "c"]);
    });

    it("restores a whole and a part after the index has lost a pack", async () => {
      const sizes = { [ODD]: 50_000, "good/lost": 50_000 };
      const { data, restic, snapshot, target, expectMissing } = await backUp(PATH, sizes);
      fs.rmSync(data.file);
      await restic.run(["rebuild-index"], { signal });
      await expectMissing([textOf(ODD), "good/lost"]);
      fs.rmSync(target, { recursive: true });
      fs.mkdirSync(target);
      await expectMissing(["lost"], "good");

      const damage = await checkData(restic, signal, async () => undefined);
      const { steps } = await recordOfDamage(restic, "/r", damage, { signal, startedAt: 0 });
      expect(steps).toMatch(new RegExp(`forget [^;]*${snapshot.slice(0, 8)}`));
    });

    it("advises a repair that costs only the damaged file, also in the same pack", async (test) => {
      const newest = newestPath("restic");
      test.skip(!fs.existsSync(newest), "needs the newest tested restic");
      const { data, restic, source, target } = await backUp(PATH, { a: 50_000, b: 50_000 });
      const work = dirname(source);
      const env = { RESTIC_PASSWORD: "p", RESTIC_CACHE_DIR: join(work, "user-cache") };
      const verify = () => checkData(restic, signal, async () => undefined);
      flip(data.file, data.blobs[0]);

      // The first steps repair the pack, and the second the snapshots.
      for (let round = 0; round < 2; round++) {
        const facts = { signal, startedAt: 0 };
        const { steps } = await recordOfDamage(restic, "repository", await verify(), facts);
        for (const [, words] of steps.matchAll(/run restic ([^;]*)/g)) {
          execFileSync(newest, words.split(" "), { cwd: work, env, stdio: "pipe" });
        }
      }

      expect(await verify()).toBeUndefined();
      const snapshots = await restic.query(["snapshots"], signal);
      expect(snapshots).toHaveLength(2);
      await fillFromLayers(restic, [{ id: snapshots[1].id, to: "" }], target, signal);
      const restored = filesIn(target);
      const intact = Object.entries(filesIn(source)).filter(([path, id]) => restored[path] === id);
      expect(intact).toHaveLength(3);
      expect(intact.map(([, id]) => id)).not.toContain(data.blobs[0].id);
    });

    it("loses only the directory of a flipped tree, and refuses to restore just that", async () => {
      const { restic, trees, restore, expectMissing } = await backUp(PATH, { "album/a": 50_000 });
      // restic may write a directory's tree after that of its parent.
      for (const blob of trees.blobs) {
        const { nodes } = await restic.query(["cat", "blob", blob.id, "--no-cache"], signal);
        if (nodes[0].name === "a") flip(trees.file, blob);
      }
      await expectMissing(["album/"]);
      await expect(restore("album")).rejects.toThrow("none of it can be read");
    });

    it("takes a disk that fills up for no damage", async () => {
      const { data, restic, snapshot, target } = await backUp(PATH, { a: 50_000 });
      flip(data.file, data.blobs[0]);
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=64k", "tmpfs", target]);
      try {
        const restoring = restoreReadable(restic, snapshot, target, signal);
        await expect(restoring).rejects.toThrow("out of space");
      } finally {
        execFileSync("umount", [target]);
      }
    });

    it("takes a pack that is only away for a while for no damage", async () => {
      const { data, restic, restore } = await backUp(PATH, { a: 50_000 });
      fs.renameSync(data.file, join(restic.scratch, "pack"));
      const run = restic.run.bind(restic);
      restic.run = (args, options) => {
        if (args[0] === "check") fs.renameSync(join(restic.scratch, "pack"), data.file);
        return run(args, options);
      };
      await expect(restore()).rejects.toThrow("restic failed");
    });
  },
);
