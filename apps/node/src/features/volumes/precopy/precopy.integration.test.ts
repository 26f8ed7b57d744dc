import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { isSettled, scan } from "@flotilla/internal/tree-copy";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Serial } from "../../../serial.js";
import { digestOf, pack, packRestCommand, unpack } from "../archive.js";
import { ownProgram, streamProgram } from "../run-program.js";
import { VolumeDisk } from "../volume-disk.js";
import { precopy } from "./precopy.js";

const root = mkdtempSync(join(tmpdir(), "flotilla-precopy-"));
afterAll(() => rmSync(root, { recursive: true }));
const { signal } = new AbortController();
const COPY = { name: "data", id: "0123456789abcdef" };
const LONG_NAME = "long".repeat(40);

const TREE = String.raw`
mkdir -p album/2026 empty gone becomes-file
for name in same edited restored deleted renamed opened becomes-directory album/2026/photo gone/x \
  becomes-file/x twin 'twin ' 'star*' 'star-edited' 'back\slash' ${LONG_NAME} "$(printf 'caf\351')" \
  "$(printf 'twin\nsame')"
do echo "$name" > "$name"; done
echo linked > link-a; ln link-a link-b
echo linked > album/link-c; ln album/link-c link-d
ln -s .. symlink; mkfifo fifo; truncate -s 20M sparse`;

const CHANGES = `
echo more >> edited; echo more >> twin; echo more >> star-edited; echo new > empty/new
cp -p restored .time; echo RESTORED > restored; touch -r .time restored; rm .time
rm -r deleted gone becomes-file becomes-directory symlink
echo file > becomes-file; mkdir becomes-directory symlink; echo inside > symlink/escaped
mv renamed other-name; mv album photos; chmod 666 opened`;

const sh = (directory: string, script: string) =>
  execFileSync("sh", ["-ec", script], { cwd: directory });

beforeAll(async () => {
  for (const name of ["changed", "damaged", "incomplete"]) {
    mkdirSync(join(root, name));
    sh(join(root, name), TREE);
  }
  const versions = [...(await scan(root, [], false)).values()];
  await waitFor("the files to be at rest", () =>
    versions.every((one) => isSettled(one, Date.now())),
  );
});

/** Copies a tree. Each hook gets the unfinished copy. `sent` names the files of the second archive. */
function start(name: string, hooks) {
  const original = join(root, name);
  const disk = new VolumeDisk(join(root, `${name}-target`), signal, () => false);
  const step = (step: string, input = []) =>
    streamProgram([...ownProgram("precopy"), step, original], input, signal);
  const sent: string[] = [];
  let passes = 0;

  const source = {
    liveArchive: async () => pack(original, signal, true),
    fingerprints: async () => step("fingerprint"),
    released: async () => undefined,
    listing: async () => step("list"),
    async restArchive(kept) {
      const command = [...packRestCommand(original), "--sparse"];
      const chunks = [];
      for await (const chunk of streamProgram(command, kept, signal)) chunks.push(chunk);
      const names = execFileSync("tar", ["-t"], { input: Buffer.concat(chunks), encoding: "utf8" });
      sent.push(...names.split("\n"));
      return chunks;
    },
    restDigest: (kept) => text(step("digest", kept)),
  };
  async function extract(archive, directory) {
    await unpack(archive, directory, signal);
    (passes++ === 0 ? hooks.afterFirst : hooks.afterSecond)?.(directory);
  }
  const options = {
    source,
    request: ["m1", COPY, signal],
    turns: new Serial(),
    untilStartsAreBlocked: async () => hooks.beforeStop?.(original),
  };
  return { original, disk, sent, done: precopy({ disk, extract }, COPY, options) };
}

const digests = ({ original, disk }) =>
  Promise.all([original, disk.pathOf(COPY)].map((directory) => digestOf(directory, signal)));

it("sends only the changes after the stop, and ends with an exact copy", async () => {
  const run = start("changed", { beforeStop: (original) => sh(original, CHANGES) });
  await run.done;

  const [original, copy] = await digests(run);
  expect(copy).toBe(original);
  expect(run.sent).toEqual(expect.arrayContaining(["./edited", "./restored", "./link-d"]));
  for (const name of ["same", "star*", "sparse", "link-a", "link-b", LONG_NAME]) {
    expect(run.sent).not.toContain(`./${name}`);
  }
  expect(run.sent.filter((name) => name.startsWith("./caf"))).toEqual([]);
  expect(statSync(join(run.disk.pathOf(COPY), "sparse")).blocks).toBe(0);
});

it("sends a file again if its first copy differs", async () => {
  const damage = "cp -p same .time; echo SAME > same; touch -r .time same; chmod 600 link-a";
  const run = start("damaged", { afterFirst: (copy) => sh(copy, damage) });
  await run.done;

  const [original, copy] = await digests(run);
  expect(copy).toBe(original);
});

it.each([
  ["a kept file is missing", "touch -r . ../time; rm same; touch -r ../time .; rm ../time"],
  ["a change differs", "chmod 700 empty"],
  ["a kept file changes after the stop", `echo late >> ${root}/incomplete/same`],
])("leaves nothing if %s", async (_, damage) => {
  const run = start("incomplete", { afterSecond: (copy) => sh(copy, damage) });
  await expect(run.done).rejects.toThrow(/the original/);
  expect(await run.disk.list()).toEqual([]);
  expect(readdirSync(join(root, "incomplete-target", ".scratch"))).toEqual([]);
});
