import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { layeredTree } from "../../src/build/files/layered-tree.js";
import { walk } from "../../src/build/files/tree.js";
import type { Image, ImageStore } from "../../src/index.js";
import type { HttpTransport } from "../../src/registry/index.js";
import type { TarHeader } from "../../src/tar/header.js";
import { encodeEnd, encodeHeader, encodePadding } from "../../src/tar/writer.js";

/** File contents or headers, by path in the archive. */
export type Files = Record<string, string | Partial<TarHeader>>;

export function tarOf(entries: [string, Files[string]][]) {
  const blocks = entries.flatMap(([path, value]) => {
    const content = Buffer.from(typeof value === "string" ? value : "");
    const base = { type: "file", path, mode: 0o755, uid: 0, gid: 0, mtime: 1 } as const;
    const header = { ...base, size: content.length, ...(typeof value === "object" && value) };
    return [encodeHeader(header), content, encodePadding(content.length)];
  });
  return Buffer.concat([...blocks, encodeEnd()]);
}

/** An uncompressed ACI. `files` are relative to rootfs. */
export function aciOf(name: string, fields: object = {}, files: Files = {}) {
  const manifest = { acKind: "ImageManifest", acVersion: "0.8.11", name, ...fields };
  return tarOf([
    ["rootfs", { type: "directory" }],
    ...Object.entries(files).map(([path, value]) => [`rootfs/${path}`, value] as never),
    ["manifest", JSON.stringify(manifest)],
  ]);
}

export const idOf = (tar: Buffer) => `sha512-${createHash("sha512").update(tar).digest("hex")}`;
export const labelsOf = (labels: Record<string, string>) =>
  Object.entries(labels).map(([name, value]) => ({ name, value }));

/** The content of each file of an image, and the type of every other entry. */
export async function rootfsOf(store: ImageStore, { digest }: Image) {
  const tree = layeredTree((await store.unpack(digest)).lowerDirectories);
  const entries = [...walk(tree, "/")].map(([path, { type, hostPath }]) => [
    path,
    type === "file" ? readFileSync(hostPath!, "utf8") : type,
  ]);
  return Object.fromEntries(entries);
}

/** Answers from a table of URLs, so that no request leaves the process. A URL is a redirect. */
export function siteOf(pages: Record<string, string | Buffer | URL | number>) {
  const requests: string[] = [];
  const transport: HttpTransport = {
    async request({ url }) {
      requests.push(url.href);
      const page = pages[url.href] ?? 404;
      const empty = { headers: {}, body: Readable.from([]) };
      if (typeof page === "number") return { ...empty, status: page };
      if (page instanceof URL) return { ...empty, status: 302, headers: { location: page.href } };
      return { status: 200, headers: {}, body: Readable.from([Buffer.from(page)]) };
    },
    close: async () => {},
  };
  return { transport, requests };
}

/** A gpg home directory. `stop` ends its agent. */
export function gpgAt(home: string) {
  mkdirSync(home, { mode: 0o700 });
  const gpg = (args: string[], input?: Buffer) =>
    execFileSync("gpg", ["--homedir", home, "--batch", "--passphrase", "", ...args], {
      stdio: "pipe",
      ...(input && { input }),
    });
  return {
    gpg,
    createKey(user: string, algorithm: string, prefix: string) {
      gpg(["--quick-generate-key", user, algorithm, "sign", "never"]);
      const fingerprint = /^fpr:+(\w+)/m
        .exec(`${gpg(["--with-colons", "-k", user])}`)![1]!
        .toLowerCase();
      return {
        fingerprint,
        key: `${gpg(["--armor", "--export", user])}`,
        covers: (name: string) => name.startsWith(prefix),
        sign: (content: Buffer, flags = ["--armor"]) =>
          gpg([...flags, "--local-user", user, "--detach-sign"], content),
      };
    },
    stop: () => execFileSync("gpgconf", ["--homedir", home, "--kill", "gpg-agent"]),
  };
}
