import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writableUploadName } from "@flotilla/compose/internal";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../../test/context.js";
import { container, folderWith } from "../../../test/folder.js";
import { prepareGenerated, summaryOf } from "../../../test/generated-folders.js";
import { FOLDER_TERMS } from "./path-messages.js";
import { prepareFolder } from "./prepare.js";

/** Those of the first 120 seeds that together have the most kinds of treatments and messages. */
const SEEDS = [8, 15, 19, 27, 43, 47, 56, 59, 62, 63, 70, 74];

/** Prepares a folder on another computer than the cluster's machine. Its writable uploads are `written`. */
function prepare(files: Record<string, string>, deployed = [], written: string[] = []) {
  const units = deployed.map((unit) => ({ ...unit, folder: "shop" }));
  const writes = { directory: "/cache/copy", files: [{ path: "", sha256: "0" }] };
  const { context } = contextOf({
    machines: async () => [{ id: "m1", name: "n1" }],
    units: async () => units,
    findUnit: async (name) => units.find((unit) => unit.name === name),
    projects: { list: async () => [] },
    secrets: { list: async () => [] },
    volumes: {
      list: async () => [],
      projectPaths: async () => ({ mounts: [], storedFiles: [], overrides: [], edits: [] }),
      uploadWrites: async ({ uploads }) =>
        written
          .filter((upload) => uploads.includes(upload))
          .map((upload) => ({ ...writes, upload })),
    },
  });
  return prepareFolder(context, folderWith(files));
}

// The file was recorded with 0.6.0, except for the `host` mounts that it dropped. Another text of a unit would restart the deployed one.
it.runIf(process.platform === "linux")(
  "gives generated folders the recorded units and messages",
  { timeout: 60_000 },
  async () => {
    const root = mkdtempSync(join(tmpdir(), "flotilla-generated-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    let summaries = "";
    for (const seed of SEEDS) {
      const transcript = await prepareGenerated(seed, root, prepareFolder);
      for (const round of summaryOf(transcript)) summaries += `${seed} ${round}\n`;
    }
    await expect(summaries).toMatchFileSnapshot("../../../test/generated-folders.txt");
  },
);

it.each([
  ["my_app.container", "my_app.service"],
  ["web@.container", "web@.service"],
])("keeps an upload to which %s has written", async (file, unit) => {
  const text = container("Volume=./ui.yml:/etc/ui.yml\n[Install]\nWantedBy=default.target");
  const files = { [file]: `${text}DefaultInstance=1\n`, "ui.yml": "light" };
  const { units } = await prepare(files);

  const pinned = { ...files, [file]: `${files[file]}[X-Folder]\nBind=./ui.yml pin\n` };
  const upload = writableUploadName(unit, "/etc/ui.yml");
  const { consequences } = await prepare(pinned, units, [upload]);
  expect(consequences).toMatchObject([
    {
      name: "abandoned-data:./ui.yml",
      hint: expect.stringContaining("/cache/copy/content from n1"),
    },
  ]);
});

it.each([
  ["Volume=./data:/data\n[X-Fleet]\nGlobal=true", "A unit with Global=yes cannot use"],
  ["Volume=./state.db:/state.db:U", "Volume="],
  ["Volume=./data:/data\n[X-Folder]\nBind=./my data pin", "no service mounts this path"],
])("names only the folder's file and line when it refuses %j", async (lines, cause) => {
  const prepared = prepare({ "app.container": container(lines), "state.db": "rows" });
  await expect(prepared).rejects.toThrow(new RegExp(`app\\.container:\\d: ${cause}`));
});

it("mounts a relative path that is bound as the host's", async () => {
  const text = container("Volume=./x:/x\n[X-Folder]\nBind=./x host");
  const { units } = await prepare({ "app.container": text });
  expect(units[0].content.match(/^Volume=.*/gm)).toEqual([expect.stringMatching(/shop\/x:\/x$/)]);
});

it("names the template in the hint to stop instances that the folder does not list", () => {
  const hint = FOLDER_TERMS.stop({ unit: "web@.service", instances: [] });
  expect(hint).toBe("flotilla stop on each instance of web@.service");
});
