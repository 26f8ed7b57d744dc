import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { layeredTree } from "../../src/build/files/layered-tree.js";
import { walk } from "../../src/build/files/tree.js";
import { type BuildEvent, type BuildOptions, buildImage } from "../../src/build/index.js";
import { type Image, type ImageStore, openImageStore } from "../../src/index.js";

export const hasBusybox = existsSync("/bin/busybox");

/** Makes directories from file contents and a shell script, and removes them after the file's tests. */
export function useDirectories() {
  const made: string[] = [];
  afterAll(() => {
    for (const directory of made) rmSync(directory, { recursive: true, force: true });
  });
  return (files: Record<string, string> = {}, script = "") => {
    const directory = mkdtempSync(join(tmpdir(), "build-"));
    made.push(directory);
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), content);
    }
    execFileSync("sh", ["-ec", `umask 022; chmod -R u=rwX,go=rX .; ${script}`], { cwd: directory });
    return directory;
  };
}

/** One store for a file's tests, with shorthands to build and to look at the result. */
export function useBuilder(defaults: () => Partial<BuildOptions> = () => ({})) {
  const directoryOf = useDirectories();
  let store: ImageStore;
  beforeAll(async () => {
    store = await openImageStore({ directory: directoryOf() });
  });
  afterAll(() => store.close());

  async function build(content: string, options: Partial<BuildOptions> = {}) {
    const events: BuildEvent[] = [];
    const result = await buildImage({
      store,
      context: directoryOf(),
      dockerfile: { name: "Dockerfile", content },
      onProgress: (event) => events.push(event),
      ...defaults(),
      ...options,
    });
    const output = events.map((event) => (event.type === "output" ? event.text : "")).join("");
    return { ...result, events, output };
  }

  /** Maps each path to its mode and owner, or to a link's target. */
  async function filesOf(image: Image) {
    const tree = layeredTree((await store.unpack(image.digest)).lowerDirectories);
    return Object.fromEntries(
      [...walk(tree, "/")].map(([path, { mode, uid, gid, linkTarget }]) => [
        Buffer.from(path, "latin1").toString(),
        linkTarget ? `-> ${linkTarget}` : `${mode.toString(8)} ${uid}:${gid}`,
      ]),
    );
  }

  async function read(image: Image, path: string) {
    const bytes = await store.readFile(await store.unpack(image.digest), path);
    return bytes && Buffer.from(bytes).toString();
  }

  return { directoryOf, build, filesOf, read, store: () => store };
}
