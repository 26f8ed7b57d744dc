import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  createMessageConnection,
  type MessageConnection,
  StreamMessageReader,
  StreamMessageWriter,
} from "vscode-languageserver/node";

/** The built command, on a real pipe. */
const COMMAND = join(import.meta.dirname, "../../../../bin/flotilla.js");

const TEXT = `[Unit]
Description=Web
After=db.service
[Service]
ExecStart=/bin/true
Restrat=always
`;

let folder = "";
let uri = "";
let client: MessageConnection;
let exited: Promise<number | null>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "flotilla-lsp-"));
  writeFileSync(join(folder, "db.service"), "[Service]\nExecStart=/bin/true\n");
  uri = pathToFileURL(join(folder, "web.service")).href;
  const server = spawn(process.execPath, [COMMAND, "units", "lsp"], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  exited = new Promise((resolve) => server.once("exit", resolve));
  client = createMessageConnection(
    new StreamMessageReader(server.stdout),
    new StreamMessageWriter(server.stdin),
  );
  client.listen();
  // The client advertises file watching but rejects the registration.
  const capabilities = {
    workspace: {
      didChangeWatchedFiles: { dynamicRegistration: true },
      workspaceEdit: { documentChanges: true, resourceOperations: ["rename"] },
    },
  };
  await client.sendRequest("initialize", { processId: null, rootUri: null, capabilities });
  const asked = new Promise((resolve) => {
    client.onRequest("client/registerCapability", (params) => {
      resolve(params);
      throw new Error("no");
    });
  });
  await client.sendNotification("initialized", {});
  expect(await asked).toMatchObject({
    registrations: [{ method: "workspace/didChangeWatchedFiles" }],
  });
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

const textDocument = () => ({ uri });
const at = (line: number, character: number) => ({
  textDocument: textDocument(),
  position: { line, character },
});

it("serves an editor over a pipe", async () => {
  const sent = new Promise<{ diagnostics: unknown[] }>((resolve) => {
    client.onNotification("textDocument/publishDiagnostics", resolve);
  });
  await client.sendNotification("textDocument/didOpen", {
    textDocument: { uri, languageId: "systemd", version: 1, text: TEXT },
  });
  expect((await sent).diagnostics).toMatchObject([
    {
      code: "unknown-key",
      severity: 2,
      range: { start: { line: 5, character: 0 }, end: { line: 5, character: 7 } },
    },
  ]);
  expect(await client.sendRequest("textDocument/hover", at(4, 3))).toMatchObject({
    contents: expect.stringContaining("systemd.service(5)"),
  });
  const keys = await client.sendRequest("textDocument/completion", at(5, 4));
  expect(keys).toContainEqual(expect.objectContaining({ label: "Restart" }));
  const units = await client.sendRequest("textDocument/definition", at(2, 8));
  expect(units).toMatchObject({ uri: pathToFileURL(join(folder, "db.service")).href });
  expect(await client.sendRequest("textDocument/prepareRename", at(2, 8))).toMatchObject({
    placeholder: "db.service",
    range: on(2, 6, 16),
  });
  const rename = { ...at(2, 8), newName: "store.service" };
  expect(await client.sendRequest("textDocument/rename", rename)).toMatchObject({
    documentChanges: [{ textDocument: { uri } }, { kind: "rename" }],
  });
  writeFileSync(join(folder, "new.service"), "[Service]\nExecStart=/bin/true\n");
  const names = await client.sendRequest("textDocument/completion", at(2, 8));
  for (const label of ["db.service", "new.service"]) {
    expect(names).toContainEqual(expect.objectContaining({ label }));
  }
  const untitled = { uri: "untitled:Untitled-1" };
  await client.sendNotification("textDocument/didOpen", {
    textDocument: { ...untitled, languageId: "systemd", version: 1, text: TEXT },
  });
  const place = { textDocument: untitled, position: { line: 2, character: 8 } };
  expect(await client.sendRequest("textDocument/definition", place)).toBeNull();
  const symbols = await client.sendRequest("textDocument/documentSymbol", {
    textDocument: textDocument(),
  });
  expect(symbols).toMatchObject([{ name: "Unit" }, { name: "Service", children: [{}, {}] }]);
  const range = { start: { line: 5, character: 0 }, end: { line: 5, character: 0 } };
  const actions = await client.sendRequest("textDocument/codeAction", {
    textDocument: textDocument(),
    range,
    context: { diagnostics: [] },
  });
  expect(actions).toMatchObject([
    { title: "Change to Restart", edit: { changes: { [uri]: [{ newText: "Restart" }] } } },
  ]);
  await client.sendNotification("textDocument/didChange", {
    textDocument: { uri, version: 2 },
    contentChanges: [{ text: "[Service]\nExecStart = /bin/true\n" }],
  });
  const edits = await client.sendRequest("textDocument/formatting", {
    textDocument: textDocument(),
    options: { tabSize: 2, insertSpaces: true },
  });
  expect(edits).toMatchObject([{ newText: "[Service]\nExecStart=/bin/true\n" }]);
  await findsWhatIsNamed();
  await reportsCycles();
  // The server exits at once, even with diagnostics pending.
  await client.sendNotification("textDocument/didChange", {
    textDocument: { uri, version: 3 },
    contentChanges: [{ text: TEXT }],
  });
  await client.sendRequest("shutdown");
  await client.sendNotification("exit");
  expect(await exited).toBe(0);
});

/** References to units and Quadlet files resolve, and diagnostics clear once the files exist. */
async function findsWhatIsNamed(): Promise<void> {
  const sent: (readonly [string, number])[] = [];
  client.onNotification("textDocument/publishDiagnostics", ({ uri, diagnostics }) => {
    sent.push([basename(uri), diagnostics.length]);
  });
  const open = async (name: string, text: string): Promise<string> => {
    const uri = pathToFileURL(join(folder, name)).href;
    const textDocument = { uri, languageId: "systemd", version: 1, text };
    await client.sendNotification("textDocument/didOpen", { textDocument });
    return uri;
  };
  const text =
    "# \u{1F600}\n[Container]\nImage=quay.io/a/b\nVolume=data.volume:/\u{1F600} data.volume:/b\n";
  const textDocument = { uri: await open("a.container", text) };
  await expect.poll(() => sent).toContainEqual(["a.container", 1]);
  const data = await open("data.volume", "[Volume]\n");
  await expect.poll(() => sent).toContainEqual(["a.container", 0]);
  // The position follows a surrogate pair.
  const place = { textDocument, position: { line: 3, character: 30 } };
  expect(await client.sendRequest("textDocument/definition", place)).toMatchObject({ uri: data });
  const context = { includeDeclaration: false };
  expect(await client.sendRequest("textDocument/references", { ...place, context })).toEqual([
    { ...textDocument, range: on(3, 7, 18) },
    { ...textDocument, range: on(3, 23, 34) },
  ]);
  expect(await client.sendRequest("textDocument/hover", place)).toMatchObject({
    contents: expect.stringContaining(join(folder, "data.volume")),
    range: on(3, 23, 34),
  });
  expect(await client.sendRequest("textDocument/foldingRange", { textDocument })).toEqual([
    { startLine: 1, endLine: 3 },
  ]);
}

function on(line: number, from: number, to: number): object {
  return { start: { line, character: from }, end: { line, character: to } };
}

/** A cycle is reported in both units and cleared from both when one changes. */
async function reportsCycles(): Promise<void> {
  const sent = new Map<string, readonly string[]>();
  client.onNotification("textDocument/publishDiagnostics", ({ uri, diagnostics }) => {
    const codes = (diagnostics as readonly { readonly code: string }[]).map(({ code }) => code);
    sent.set(basename(uri), codes);
  });
  const uriOf = (name: string): string => pathToFileURL(join(folder, name)).href;
  for (const [name, after] of [
    ["a.target", "b.target"],
    ["b.target", "a.target"],
  ] as const) {
    const text = `[Unit]\nAfter=${after}\n`;
    await client.sendNotification("textDocument/didOpen", {
      textDocument: { uri: uriOf(name), languageId: "systemd", version: 1, text },
    });
  }
  const a = { uri: uriOf("a.target") };
  const cycle = { "a.target": ["ordering-cycle"], "b.target": ["ordering-cycle"] };
  await expect.poll(() => Object.fromEntries(sent)).toMatchObject(cycle);
  await client.sendNotification("textDocument/didChange", {
    textDocument: { ...a, version: 2 },
    contentChanges: [{ text: "[Unit]\n" }],
  });
  const none = { "a.target": [], "b.target": [] };
  await expect.poll(() => Object.fromEntries(sent)).toMatchObject(none);
}
