import { createReadStream, existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { decodeText } from "@flotilla/internal";
import { LineCounter, parseDocument, visit } from "yaml";
import { type Environment, invalid } from "./options.js";

const FILE_BYTES_MAX = 1024 * 1024;
const OVERRIDES = {
  clouds: "OS_CLIENT_CONFIG_FILE",
  secure: "OS_CLIENT_SECURE_FILE",
  "clouds-public": undefined,
} as const;
const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "not found",
  EACCES: "permission denied",
  EISDIR: "it is a directory",
};

/** Where to look for configuration files. */
export interface Places {
  readonly environment: Environment;
  /** The working directory. */
  readonly directory: string;
  /** Default: `/etc/openstack`. */
  readonly systemDirectory?: string | undefined;
}

/** A mapping in a YAML file. */
export interface Section {
  readonly file: string;
  /** The keys that lead to it. */
  readonly path: readonly string[];
  readonly values: ReadonlyMap<string, unknown>;
}

/** Reads the first file of this kind, in the order in which the `openstack` client searches. */
export async function readConfigFile(
  kind: keyof typeof OVERRIDES,
  { environment, directory, systemDirectory = "/etc/openstack" }: Places,
): Promise<Section | undefined> {
  const variable = OVERRIDES[kind];
  const given = variable && environment[variable];
  const { XDG_CONFIG_HOME: xdg, HOME: home } = environment;
  const file = given
    ? resolve(directory, given)
    : [directory, xdg && join(xdg, "openstack"), home && join(home, ".config/openstack")]
        .concat(systemDirectory)
        .flatMap((folder) => (folder ? join(folder, kind) : []))
        .flatMap((stem) => [`${stem}.yaml`, `${stem}.yml`, `${stem}.json`])
        .find((path) => existsSync(path));
  if (file === undefined) return undefined;
  return toSection(file, [], parseYaml(file, await readText(file)) ?? new Map());
}

/** Reads a text file of at most 1 MiB, with LF line ends and without a BOM. */
export async function readText(file: string): Promise<string> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of createReadStream(file, { end: FILE_BYTES_MAX })) chunks.push(chunk);
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    throw invalid(`cannot read ${file}: ${REASONS[code] ?? message}`);
  }
  const bytes = Buffer.concat(chunks);
  if (bytes.length > FILE_BYTES_MAX) throw invalid(`cannot read ${file}: it is larger than 1 MiB`);
  const text = decodeText(bytes, file, invalid);
  return text.replaceAll(/\r\n?/g, "\n");
}

/** The mapping below these keys, if it exists. */
export function below(section: Section | undefined, ...keys: string[]): Section | undefined {
  const [key, ...rest] = keys;
  if (section === undefined || key === undefined) return section;
  return below(toSection(section.file, [...section.path, key], section.values.get(key)), ...rest);
}

export function toSection(file: string, path: string[], value: unknown): Section | undefined {
  if (value === undefined || value === null) return undefined;
  if (value instanceof Map) return { file, path, values: value };
  throw invalid(`${file}: ${path.join(".") || "the document"} must be a mapping`);
}

/** Scalars stay text, so that a password such as `0123` is not read as a number. */
function parseYaml(file: string, text: string): unknown {
  const lines = new LineCounter();
  const document = parseDocument(text, {
    schema: "failsafe",
    customTags: ["null"],
    merge: true,
    lineCounter: lines,
    prettyErrors: false,
  });
  // The parser's messages can quote a password, so only their codes are shown.
  const fail = (offset: number, reason: string): never => {
    const { line, col } = lines.linePos(offset);
    throw invalid(
      `${file}:${line}:${col}: invalid YAML: ${reason}`,
      "indent with spaces, and put values that contain punctuation in single quotes",
    );
  };
  // These come with text that is copied from a web page.
  const oddSpace = /^ *([\w-]+:)?\u00a0/m.exec(text);
  if (oddSpace) fail(oddSpace.index, "the line contains a no-break space");
  const fence = /^```/m.exec(text);
  if (fence) fail(fence.index, "the line is a Markdown code fence");
  const [problem] = [...document.errors, ...document.warnings];
  if (problem) fail(problem.pos[0], problem.code.toLowerCase().replaceAll("_", " "));
  visit(document, {
    Alias(_, alias) {
      if (alias.resolve(document) === undefined) fail(alias.range?.[0] ?? 0, "unknown alias");
    },
  });
  try {
    return document.toJS({ mapAsMap: true, maxAliasCount: 1000 });
  } catch {
    throw invalid(`${file}: invalid YAML: too many aliases, or a merge key without a mapping`);
  }
}
