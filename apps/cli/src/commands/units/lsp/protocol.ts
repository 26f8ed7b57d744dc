import type { Diagnostic, Span, UnitFile } from "@flotilla/units";
import type { Completion } from "@flotilla/units/editor";
import {
  type CompletionItem,
  CompletionItemKind,
  DiagnosticSeverity,
  DiagnosticTag,
  type FoldingRange,
  type Diagnostic as LspDiagnostic,
  type Position,
  type Range,
} from "vscode-languageserver/node";
import type { UnitDocument } from "./document.js";

/** Lines and columns count from 1 here, and from 0 in the protocol; both columns are UTF-16 units. */
export function toRange({ start, end }: Span): Range {
  const position = ({ line, column }: Span["start"]): Position => ({
    line: line - 1,
    character: column - 1,
  });
  return { start: position(start), end: position(end) };
}

export function wholeRange(file: UnitFile): Range {
  return toRange({ start: file.position(0), end: file.position(file.text.length) });
}

const SEVERITIES = {
  error: DiagnosticSeverity.Error,
  warning: DiagnosticSeverity.Warning,
  info: DiagnosticSeverity.Information,
} as const;

export function toDiagnostic({ severity, span, code, message, hint }: Diagnostic): LspDiagnostic {
  return {
    range: toRange(span),
    severity: SEVERITIES[severity],
    code,
    source: "flotilla",
    ...(code === "deprecated" ? { tags: [DiagnosticTag.Deprecated] } : {}),
    message: hint === undefined ? message : `${message}\n${hint}`,
  };
}

const KINDS = {
  section: CompletionItemKind.Module,
  key: CompletionItemKind.Property,
  value: CompletionItemKind.EnumMember,
  unit: CompletionItemKind.Reference,
  specifier: CompletionItemKind.Variable,
} as const;

export function toCompletion(one: Completion, { file }: UnitDocument): CompletionItem {
  const range = toRange({ start: file.position(one.start), end: file.position(one.end) });
  return {
    label: one.label,
    kind: KINDS[one.kind],
    ...(one.detail === undefined ? {} : { detail: one.detail }),
    ...(one.deprecated === true ? { deprecated: true } : {}),
    filterText: one.text,
    textEdit: { range, newText: one.text },
  };
}

/** Returns one folding range per section, from its header to its last setting. */
export function toFoldings({ sections }: UnitFile): FoldingRange[] {
  return sections.flatMap(({ span, assignments }) => {
    const startLine = span.start.line - 1;
    const endLine = (assignments.at(-1)?.valueSpan.end.line ?? 0) - 1;
    return endLine > startLine ? { startLine, endLine } : [];
  });
}
