import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { posix } from "node:path";
import { pipeline, Readable } from "node:stream";
import { ImageError } from "../../errors.js";
import { decompress, detectCompression } from "../../layer/compression.js";
import { isHostXattr } from "../../layer/finish.js";
import { type ByteString, quote } from "../../system/bytes.js";
import { TarReader } from "../../tar/reader.js";
import { readContent } from "./content.js";
import type { Pacer } from "./pacer.js";
import type { Content, Spool } from "./spool.js";
import { Changes, type Entry, newDirectory, ROOT, resolvePath, type Tree } from "./tree.js";

function invalid(message: string): ImageError {
  return new ImageError("invalid-context", message);
}

/** Resolves the parents of an archive's path inside the archive itself. */
function placeOf(tree: Tree, name: ByteString): ByteString {
  if (/^\.\.(?:\/|$)/.test(posix.normalize(name))) {
    throw invalid(`the archive entry ${quote(name)} is outside the archive's root`);
  }
  const path = posix.resolve("/", name);
  return posix.join(resolvePath(tree, posix.dirname(path)), posix.basename(path));
}

async function* contentOf(reader: TarReader, first: Buffer): AsyncGenerator<Buffer> {
  yield first;
  for (let chunk = await reader.read(); chunk; chunk = await reader.read()) yield chunk;
}

async function spoolContent(reader: TarReader, size: number, spool: Spool): Promise<Content> {
  const first = (await reader.read()) ?? Buffer.alloc(0);
  return first.length === size
    ? spool.addWhole(first)
    : spool.addBuffered(contentOf(reader, first));
}

/** Reads an uncompressed tar archive into a tree whose content is in the spool. */
export async function readArchive(
  tar: AsyncIterable<Buffer>,
  spool: Spool,
  pacer: Pacer,
): Promise<Changes> {
  const tree = new Changes();
  const parent = newDirectory(ROOT, Math.floor(Date.now() / 1000));
  const reader = new TarReader(tar);
  try {
    for (let header = await reader.next(); header; header = await reader.next()) {
      const xattrs = header.xattrs && new Map([...header.xattrs].filter(([n]) => !isHostXattr(n)));
      const content = header.type === "file" && (await spoolContent(reader, header.size, spool));
      // A spread would give each entry its own hidden class, which slows every later pass.
      let entry: Entry = Object.assign({}, header, { xattrs }, content);
      if (header.type === "hardlink") {
        const targetPath = placeOf(tree, header.linkTarget ?? "");
        const target = tree.get(targetPath);
        if (target === undefined || target.type === "directory") {
          throw invalid(`the hard link ${quote(header.path)} has no target in the archive`);
        }
        entry = { ...target, inode: target.inode ?? randomUUID() };
        tree.put(targetPath, entry, parent);
      }
      tree.replace(placeOf(tree, header.path), entry, parent);
      await pacer.pause();
    }
  } finally {
    await reader.close();
  }
  spool.flush();
  return tree;
}

/** Node has neither format, and Docker runs the `xz` program too. */
async function* decompressWith(program: "xz" | "bzip2", file: Entry): AsyncGenerator<Buffer> {
  const child = spawn(program, ["-dc"], {
    stdio: ["pipe", "pipe", "ignore"],
    env: { PATH: "/usr/local/bin:/usr/bin:/bin" },
  });
  const closed = new Promise((resolve) => child.on("close", resolve));
  await once(child, "spawn").catch((cause: unknown) => {
    throw new ImageError("unsupported", `cannot unpack a ${program} archive without ${program}`, {
      cause,
      hint: `install ${program === "xz" ? "xz-utils" : program} on the machine that unpacks it`,
    });
  });
  pipeline(Readable.from(readContent(file), { objectMode: false }), child.stdin, () => {});
  try {
    yield* child.stdout;
    if ((await closed) !== 0) throw invalid(`the ${program} data is damaged or truncated`);
  } finally {
    child.kill("SIGKILL");
  }
}

/** Reads a file, decompressing gzip, zstd, xz and bzip2. */
export async function* readDecompressed(file: Entry): AsyncGenerator<Buffer> {
  const [start = Buffer.alloc(0)] = readContent({ ...file, size: Math.min(file.size, 16) });
  const format = detectCompression(start);
  const chunks = readContent(file);
  try {
    yield* format === "xz" || format === "bzip2"
      ? decompressWith(format, file)
      : decompress(chunks);
  } finally {
    chunks.return(undefined);
  }
}

/** True if a file's content is a tar archive, plain or compressed. Like Docker, ignores its name. */
export async function isArchive(file: Entry): Promise<boolean> {
  const reader = new TarReader(readDecompressed(file));
  try {
    return (await reader.next()) !== undefined;
  } catch (error) {
    if (ImageError.is(error) && ["invalid-layer", "invalid-context"].includes(error.code)) {
      return false;
    }
    throw error;
  } finally {
    await reader.close();
  }
}
