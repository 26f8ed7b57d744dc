import { basename } from "node:path";
import type { Readable, Writable } from "node:stream";
import { pathToFileURL } from "node:url";
import { type Diagnostic, formatUnitFile, UNIT_TYPES } from "@flotilla/units";
import { completionsAt, hoverAt, referenceAt } from "@flotilla/units/editor";
import { QUADLET_TYPES } from "@flotilla/units/internal";
import {
  type ClientCapabilities,
  type CodeAction,
  type CodeActionParams,
  type Connection,
  createConnection,
  DidChangeWatchedFilesNotification,
  type Location,
  SymbolKind,
  TextDocumentSyncKind,
} from "vscode-languageserver/node";
import { UnitDocument } from "./document.js";
import { OpenDiagnostics } from "./open-diagnostics.js";
import { toCompletion, toDiagnostic, toFoldings, toRange, wholeRange } from "./protocol.js";
import { renamedFile, renameUnit } from "./rename.js";

/**
 * Runs a language server (LSP 3.17) for unit and Quadlet files on a pair of streams. It provides
 * diagnostics, hover, completion, formatting, symbols, folding, definitions, references, renaming
 * and quick fixes. Resolves when the client disconnects.
 */
export function serve(input: Readable, output: Writable): Promise<void> {
  const connection = createConnection(input, output);
  const documents = new Map<string, UnitDocument>();
  const diagnostics = new OpenDiagnostics(documents, (uri, found) => {
    void connection.sendDiagnostics({ uri, diagnostics: found.map(toDiagnostic) });
  });

  /** Answers a request about a position in a document. Returns null if the document is not open. */
  function at<T>(
    { textDocument, position }: { textDocument: { uri: string }; position: Place },
    query: (document: UnitDocument, offset: number) => T | null | undefined,
  ): T | null {
    const document = documents.get(textDocument.uri);
    return (document && query(document, document.offsetAt(position))) ?? null;
  }

  function open(uri: string, text: string): void {
    documents.set(uri, new UnitDocument(uri, text));
    diagnostics.changed(uri);
  }

  connection.onInitialize(({ capabilities }) => {
    const { dynamicRegistration = false } = capabilities.workspace?.didChangeWatchedFiles ?? {};
    if (dynamicRegistration) connection.onInitialized(() => watchFiles(connection));
    return {
      serverInfo: { name: "flotilla units" },
      capabilities: {
        textDocumentSync: { openClose: true, change: TextDocumentSyncKind.Full, save: true },
        hoverProvider: true,
        completionProvider: { triggerCharacters: ["[", "=", " ", "~", "@", "%"] },
        documentFormattingProvider: true,
        documentSymbolProvider: true,
        foldingRangeProvider: true,
        definitionProvider: true,
        referencesProvider: true,
        ...(canRenameFiles(capabilities) && { renameProvider: { prepareProvider: true } }),
        codeActionProvider: { codeActionKinds: ["quickfix"] },
      },
    };
  });
  connection.onDidChangeWatchedFiles(() => diagnostics.filesChanged());
  connection.onDidSaveTextDocument(() => diagnostics.filesChanged());
  connection.onDidOpenTextDocument(({ textDocument }) => {
    open(textDocument.uri, textDocument.text);
    diagnostics.filesChanged();
  });
  connection.onDidChangeTextDocument(({ textDocument, contentChanges }) => {
    const last = contentChanges.at(-1);
    if (last !== undefined) open(textDocument.uri, last.text);
  });
  connection.onDidCloseTextDocument(({ textDocument: { uri } }) => {
    documents.delete(uri);
    diagnostics.changed(uri);
    diagnostics.filesChanged();
  });
  connection.onHover((request) =>
    at(request, (document, offset) => {
      const { name, file } = document;
      const named = referenceAt(name, file, offset);
      if (named !== undefined) {
        const contents = document.about(named.unit, documents.values());
        return { contents, range: toRange(named.span) };
      }
      const hover = hoverAt(name, file, offset);
      return hover && { contents: hover.text, range: toRange(hover.span) };
    }),
  );
  connection.onCompletion((request) =>
    at(request, (document, offset) =>
      completionsAt(document.name, document.file, offset, document.units(documents.values())).map(
        (one) => toCompletion(one, document),
      ),
    ),
  );
  connection.onDefinition((request) =>
    at(request, (document, offset) => {
      const { unit } = referenceAt(document.name, document.file, offset) ?? {};
      const path = unit && document.fileOf(unit, documents.values());
      return path ? startOf(path) : null;
    }),
  );
  // Without a unit name at the position, find references to the document's own unit.
  connection.onReferences((request) =>
    at(request, (document, offset): Location[] => {
      const { unit } = referenceAt(document.name, document.file, offset) ?? { unit: document.name };
      const own = request.context.includeDeclaration && document.fileOf(unit, documents.values());
      const found = document.references(unit, documents.values());
      return [
        ...(own ? [startOf(own)] : []),
        ...found.map(({ path, span }) => ({ uri: uriOf(path), range: toRange(span) })),
      ];
    }),
  );
  connection.onPrepareRename((request) =>
    at(request, (document, offset) => {
      const named = referenceAt(document.name, document.file, offset);
      if (named === undefined) return null;
      const path = renamedFile(document, named.unit, documents.values());
      return { range: toRange(named.span), placeholder: basename(path) };
    }),
  );
  connection.onRenameRequest((request) =>
    at(request, (document, offset) => {
      const named = referenceAt(document.name, document.file, offset);
      return named && renameUnit(document, named.unit, request.newName, [...documents.values()]);
    }),
  );
  connection.onFoldingRanges(({ textDocument }) => {
    const document = documents.get(textDocument.uri);
    return document === undefined ? null : toFoldings(document.file);
  });
  connection.onDocumentFormatting(({ textDocument }) => {
    const document = documents.get(textDocument.uri);
    if (document === undefined) return null;
    const newText = formatUnitFile(document.file);
    return newText === document.file.text ? [] : [{ range: wholeRange(document.file), newText }];
  });
  connection.onDocumentSymbol(({ textDocument }) =>
    (documents.get(textDocument.uri)?.file.sections ?? []).map((section) => ({
      name: section.name,
      kind: SymbolKind.Namespace,
      range: toRange({
        start: section.span.start,
        end: section.assignments.at(-1)?.valueSpan.end ?? section.span.end,
      }),
      selectionRange: toRange(section.span),
      children: section.assignments.map(({ key, value, keySpan, valueSpan }) => ({
        name: key,
        detail: value,
        kind: SymbolKind.Property,
        range: toRange({ start: keySpan.start, end: valueSpan.end }),
        selectionRange: toRange(keySpan),
      })),
    })),
  );
  connection.onCodeAction((request) =>
    corrections(
      request,
      documents.get(request.textDocument.uri)?.diagnostics(documents.values()) ?? [],
    ),
  );

  return new Promise((resolve) => {
    const leave = (): void => {
      diagnostics.stop();
      resolve();
    };
    connection.onExit(leave);
    input.once("end", leave);
    connection.listen();
  });
}

interface Place {
  readonly line: number;
  readonly character: number;
}

function startOf(path: string): Location {
  const start = { line: 0, character: 0 };
  return { uri: uriOf(path), range: { start, end: start } };
}

function uriOf(path: string): string {
  return pathToFileURL(path).href;
}

/** Renaming a unit requires renaming its file. */
function canRenameFiles({ workspace }: ClientCapabilities): boolean {
  const { documentChanges = false, resourceOperations = [] } = workspace?.workspaceEdit ?? {};
  return documentChanges && resourceOperations.includes("rename");
}

/** Asks the client to report changes to unit files by other programs, such as git. */
function watchFiles({ client }: Connection): void {
  const types = [...UNIT_TYPES, ...QUADLET_TYPES, "conf"].join(",");
  const watchers = [{ globPattern: `**/*.{${types}}` }];
  // Registration may fail or the client may disconnect. Saves are reported without it.
  client.register(DidChangeWatchedFilesNotification.type, { watchers }).catch(() => {});
}

/** Returns quick fixes for the diagnostics in a range that suggest a replacement. */
function corrections(
  { range, textDocument: { uri } }: CodeActionParams,
  found: readonly Diagnostic[],
): CodeAction[] {
  return found.flatMap((one) => {
    const place = toRange(one.span);
    if (one.replacement === undefined) return [];
    if (place.end.line < range.start.line || place.start.line > range.end.line) return [];
    return {
      title: `Change to ${one.replacement}`,
      kind: "quickfix",
      diagnostics: [toDiagnostic(one)],
      isPreferred: true,
      edit: { changes: { [uri]: [{ range: place, newText: one.replacement }] } },
    };
  });
}
