// Loads each `yaml` block of the README and the manual, as a reader who copies it would.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { validateCloudConfig } from "@flotilla/cloud";
import { loadProject } from "@flotilla/compose";
import { convertProject, type LocalFiles } from "@flotilla/compose/convert";
import { expect, it, onTestFinished } from "vitest";
import { parse, stringify } from "yaml";

const REPOSITORY = join(import.meta.dirname, "../../..");
const PAGES = readdirSync(join(REPOSITORY, "docs"), { recursive: true })
  .filter((name) => name.endsWith(".md"))
  .map((name) => `docs/${name}`);
/** The top-level keys of the examples for other programs: Prometheus and OpenStack's client. */
const FOREIGN_KEYS = ["scrape_configs", "clouds"];
/** The file to which an example with `!override` applies. */
const BASE_FILE = "services:\n  web:\n    image: nginx\n";

const blocks = ["README.md", ...PAGES].flatMap((page) => {
  const source = readFileSync(join(REPOSITORY, page), "utf8");
  return [...source.matchAll(/^( *)```ya?ml\n([\s\S]*?)^\1```$/gm)].map((match) => ({
    place: `${page}:${source.slice(0, match.index).split("\n").length}`,
    text: match[2].replaceAll(new RegExp(`^${match[1]}`, "gm"), ""),
  }));
});

/** The examples come without their other files. A name with an extension stands for a file. */
const files: LocalFiles = {
  async inspect(path) {
    const kind = /\.\w+$/.test(path) ? "file" : "directory";
    return { kind, size: 1, executable: false, entries: ["file"] };
  },
  read: async () => Buffer.from("x"),
  pack: async () => Buffer.from("x"),
};

/** Completes an excerpt of a Compose file. Its indentation shows its place in the file. */
function asComposeFile(text: string): string {
  if (text.startsWith("    ")) return `services:\n  web:\n    image: nginx\n${text}`;
  if (text.startsWith("  ")) return `services:\n${text}`;
  if (/^services:/m.test(text)) return text;
  const volumes = Object.keys(parse(text).volumes ?? {}).map((name) => `${name}:/${name}`);
  return `${text}${stringify({ services: { web: { image: "nginx", volumes } } })}`;
}

it("the pages have examples", () => {
  expect(blocks.length).toBeGreaterThan(20);
});

it.each(blocks)("the example at $place loads", async ({ text }) => {
  const keys = Object.keys(parse(text, { logLevel: "error" }));
  if (text.startsWith("#cloud-config")) {
    // The reader fills in a line with an ellipsis.
    const isComplete = ({ line }) => !text.split("\n")[line - 1].includes("…");
    expect(validateCloudConfig(text).filter(isComplete)).toEqual([]);
  } else if (!FOREIGN_KEYS.includes(keys[0])) {
    const cwd = mkdtempSync(join(tmpdir(), "example-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const isOverride = text.includes("!override");
    writeFileSync(join(cwd, "compose.yaml"), isOverride ? BASE_FILE : asComposeFile(text));
    if (isOverride) writeFileSync(join(cwd, "compose.override.yaml"), text);
    writeFileSync(join(cwd, "web.env"), "");
    const project = await loadProject({ cwd, environment: { SMTP_PASSWORD: "secret" } });
    await expect(convertProject(project, { files })).resolves.toBeDefined();
  }
});
