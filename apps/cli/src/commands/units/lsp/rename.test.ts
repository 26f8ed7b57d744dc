import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { RenameFile, TextDocumentEdit } from "vscode-languageserver/node";
import { UnitDocument } from "./document.js";
import { renameUnit } from "./rename.js";

const FILES = {
  "db.service": "[Service]\nExecStart=/bin/true\n",
  "db.service.d/10.conf": "[Unit]\nBefore=web@.service\n",
  "db.socket": "[Socket]\nListenStream=80\nService=%N.service\n",
  "web@.service": "[Unit]\nAfter=db.service web@%i.socket\nRequires=db.service\n",
  "job@1.service": "[Service]\nExecStart=/bin/true\n",
  "own.target": "[Unit]\nWants=job@1.service job@2.service\n",
  "all.target": "[Unit]\nWants=web@1.service web@2.service db.service\n",
};

/** A folder with these files, of which one is open. */
function opened(name: keyof typeof FILES): { document: UnitDocument; folder: string } {
  const folder = mkdtempSync(join(tmpdir(), "flotilla-rename-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "db.service.d"));
  for (const [one, text] of Object.entries(FILES)) writeFileSync(join(folder, one), text);
  const document = new UnitDocument(pathToFileURL(join(folder, name)).href, FILES[name]);
  return { document, folder };
}

/** Returns the lines and file names that a rename changes. */
function outcome(name: keyof typeof FILES, unit: string, newName: string): readonly string[] {
  const { document, folder } = opened(name);
  const { documentChanges = [] } = renameUnit(document, unit, newName, [document]);
  const pathOf = (uri: string): string => fileURLToPath(uri).slice(folder.length + 1);
  return documentChanges.flatMap((change) => {
    if (RenameFile.is(change)) return `${pathOf(change.oldUri)} -> ${pathOf(change.newUri)}`;
    if (!TextDocumentEdit.is(change)) throw new Error(JSON.stringify(change));
    const path = pathOf(change.textDocument.uri);
    const lines = readFileSync(join(folder, path), "utf8").split("\n");
    for (const { range, ...edit } of [...change.edits].reverse()) {
      const { start, end } = range;
      const line = lines[start.line] ?? "";
      const newText = "newText" in edit ? edit.newText : "";
      lines[start.line] = line.slice(0, start.character) + newText + line.slice(end.character);
    }
    const changed = new Set(change.edits.map(({ range }) => range.start.line));
    return [...changed].map((line) => `${path}: ${lines[line]}`);
  });
}

it("renames a unit, its drop-ins and references to it", () => {
  expect(outcome("all.target", "db.service", "store.service").toSorted()).toEqual([
    "all.target: Wants=web@1.service web@2.service store.service",
    "db.service -> store.service",
    "db.service.d -> store.service.d",
    "db.socket: Service=store.service",
    "web@.service: After=store.service web@%i.socket",
    "web@.service: Requires=store.service",
  ]);
});

it("renames a template from a reference to one of its instances", () => {
  expect(outcome("all.target", "web@1.service", "site@.service").toSorted()).toEqual([
    "all.target: Wants=site@1.service site@2.service db.service",
    "db.service.d/10.conf: Before=site@.service",
    "web@.service -> site@.service",
  ]);
});

it("renames one instance that has a file of its own, and no other", () => {
  expect(outcome("own.target", "job@1.service", "job@3.service").toSorted()).toEqual([
    "job@1.service -> job@3.service",
    "own.target: Wants=job@3.service job@2.service",
  ]);
});

it.each([
  ["db.service", "db", "is not a valid unit name"],
  ["db.service", "db.socket", "must also end in .service"],
  ["db.service", "db@.service", "Only a template"],
  ["db.service", "web@.service", "Only a template"],
  ["db.socket", "all.socket", undefined],
  ["web@1.service", "site.service", "Only a template"],
  ["sshd.service", "ssh.service", "no file in this directory"],
])("of %s to %s: %s", (unit, newName, problem) => {
  const rename = (): unknown => outcome("all.target", unit, newName);
  if (problem === undefined) expect(rename).not.toThrow();
  else expect(rename).toThrow(problem);
});

it("overwrites no other unit", () => {
  const { document, folder } = opened("all.target");
  writeFileSync(join(folder, "store.service"), "");
  expect(() => renameUnit(document, "db.service", "store.service", [document])).toThrow("already");
});
