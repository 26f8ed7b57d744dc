import { spawnSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FLOTILLA, waitFor } from "../../src/index.js";

/** Runs `flotilla` against one member, with bytes on standard input. */
export function flotilla(member, args, input = "") {
  const { status, stdout, stderr } = spawnSync(process.execPath, [FLOTILLA, ...args], {
    env: { ...process.env, FLOTILLA_ENDPOINT: member.socket },
    input,
  });
  return { code: status, bytes: stdout, stdout: String(stdout), stderr: String(stderr) };
}

export const sha256 = (value) => createHash("sha256").update(value).digest("hex");

export const randomText = () => `value-${randomBytes(18).toString("base64url")}`;

export function keyFile(member) {
  const path = join(member.directory, "secrets.key");
  return existsSync(path) ? readFileSync(path, "utf8") : undefined;
}

/** A member's directory on tmpfs, if it has one. */
export function memoryOf(member) {
  const id = readFileSync(join(member.directory, "machine-id"), "utf8").trim();
  return ["/run", "/dev/shm"].map((root) => join(root, `flotilla-secrets-${id}`)).find(existsSync);
}

/** The names of the secrets that a member has in memory. */
export function cachedOn(member) {
  const memory = memoryOf(member);
  const ids = memory === undefined ? [] : readdirSync(join(memory, "values"));
  return ids.map((id) => decodeURIComponent(id).split("/")[0]).sort();
}

/** A unit that runs a shell script and then sleeps. */
export function service(script, flotillaSection, more = "") {
  const command = `${script}; exec sleep 1000`.replaceAll("$", "$$$$");
  return `[Service]\nExecStart=/bin/sh -c '${command}'\n${more}\n[X-Flotilla]\n${flotillaSection}\n`;
}

export async function journalOf(member, unit) {
  const lines = [];
  for await (const line of member.api.journal(unit)) {
    if (line.source !== "supervisor") lines.push(line.message);
  }
  return lines.join("\n");
}

export function printed(member, unit, text) {
  return waitFor(`${unit} to print ${text}`, async () => {
    const journal = await journalOf(member, unit);
    return journal.includes(text) && journal;
  });
}

/** The value as it is, in hex, and in base64 at each of the three alignments. */
export function encodingsOf(value) {
  const bytes = Buffer.from(value);
  const base64 = [0, 1, 2].flatMap((skip) =>
    ["base64", "base64url"].map((encoding) => bytes.subarray(skip).toString(encoding).slice(0, -4)),
  );
  const hex = bytes.toString("hex");
  return [bytes, ...[hex, hex.toUpperCase(), ...base64].map((text) => Buffer.from(text))];
}

/** The regular files below a directory, by path. */
export function filesBelow(directory, files = new Map()) {
  // Node's `recursive` follows links, and the data directory has one to tmpfs.
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    try {
      if (entry.isFile()) files.set(path, readFileSync(path));
      else if (entry.isDirectory()) filesBelow(path, files);
    } catch (error) {
      if (error.code !== "ENOENT") throw error;
    }
  }
  return files;
}

/** The names of the contents in which one of the values occurs. */
export function containing(contents, values) {
  const needles = values.flatMap(encodingsOf);
  return [...contents]
    .filter(([, content]) => needles.some((needle) => Buffer.from(content).includes(needle)))
    .map(([name]) => name);
}
