import { createHash } from "node:crypto";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { convertProject, type LocalFiles } from "../../src/convert/index.js";
import { loadProject } from "../../src/index.js";

/** Files below /app. A name that ends with / is a directory, and one with * is executable. */
export function memoryFiles(entries: Record<string, string>): LocalFiles {
  const all = Object.entries(entries).map(([name, text]) => ({
    path: `/app/${name.replace(/\*$/, "")}`.replace("/app/../", "/"),
    text,
    executable: name.endsWith("*"),
  }));
  const below = (path: string) => all.filter((one) => `${one.path}/`.startsWith(`${path}/`));
  const files: LocalFiles = {
    async inspect(path) {
      const file = all.find((one) => one.path === path);
      if (file) return { kind: "file", size: file.text.length, executable: file.executable };
      const names = below(path).map((one) => one.path.slice(path.length + 1).split("/")[0]);
      if (names.length === 0) return undefined;
      return { kind: "directory", size: 0, executable: true, entries: names.filter(Boolean) };
    },
    read: async (path) => Buffer.from(all.find((one) => one.path === path).text),
    async pack(path, skip, bytesMax) {
      const kept = below(path).filter(
        (one) => !skip.some((s) => one.path.startsWith(`${path}/${s}`)),
      );
      const archive = Buffer.from(kept.map(({ text }) => text).join(""));
      return archive.length > bytesMax ? undefined : archive;
    },
    archive: (path, { skip }, bytesMax) => files.pack(path, skip, bytesMax),
  };
  return files;
}

/** Loads a Compose file of the project `shop`. */
export function load(text: string, cwd = "/app") {
  return loadProject({
    cwd,
    files: ["-"],
    name: "shop",
    environment: { TOKEN: "from-the-environment", HOME: "/home/me" },
    stdin: (async function* () {
      yield text;
    })(),
  });
}

/** Converts a Compose file of the project `shop`, as if it were in /app. */
export async function convert(text: string, files = {}, { cwd = "/app", ...options } = {}) {
  const project = await load(text, cwd);
  const fingerprint = (value) => createHash("sha256").update(value).digest("hex").slice(0, 4);
  const result = await convertProject(project, {
    files: memoryFiles(files),
    fingerprint,
    ...options,
  });
  const of = (name: string) => result.services.find(({ service }) => service === name);
  /** The model that a machine reads for the first replica. */
  const model = (name: string) =>
    loadUnit(of(name).instances[0], parseUnitFile(of(name).content)).unit;
  return { ...result, of, model };
}

/** A file with one service, `web`, whose keys start in line 4. */
export function web(keys: string, rest = ""): string {
  return `services:\n  web:\n    image: localhost/web\n${keys.replace(/^/gm, "    ")}\n${rest}`;
}

/** The checker's messages about keys of a unit file that it does not know, or expects elsewhere. */
export function unknownKeys(name: string, content: string): string[] {
  return loadUnit(name, parseUnitFile(content))
    .diagnostics.filter(({ code }) => /^(unknown-key|unknown-section|wrong-section)$/.test(code))
    .map(({ message }) => message);
}
