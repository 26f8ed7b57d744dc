import { JoinedText } from "./joined-text.js";
import { LineIndex } from "./line-index.js";
import { ParsedFile } from "./parse.js";
import { AssignmentNode, SectionNode, type SyntaxNode, type UnitFile } from "./tree.js";

/** A setting that is not written in a file, but follows from one of its lines. */
export type DerivedSetting = readonly [section: string, key: string, value: string];

/** A value that is not in the file. All of its characters have the offset of the written value. */
class DerivedText extends JoinedText {
  readonly #offset: number;

  constructor(text: string, offset: number) {
    super();
    this.text = text;
    this.#offset = offset;
  }

  override offsetOf(): number {
    return this.#offset;
  }
}

/** Makes assignments whose diagnostics point at the lines that they are derived from. */
export class Derivation {
  readonly #lines: LineIndex;

  constructor({ text }: UnitFile) {
    this.#lines = new LineIndex(text);
  }

  assignment(origin: AssignmentNode, [section, key, value]: DerivedSetting): AssignmentNode {
    const text = new DerivedText(value, origin.valueStart);
    return new AssignmentNode(this.#lines, section, key, 0, origin, text);
  }

  header(origin: AssignmentNode, name: string): SectionNode {
    const { start, end, keyStart, keyEnd } = origin;
    return new SectionNode(this.#lines, name, start, end, keyStart, keyEnd);
  }
}

/** Returns a file with other nodes and the same text. It can be loaded, but not edited. */
export function withNodes(
  { file, text }: UnitFile,
  nodes: readonly SyntaxNode[],
  diagnostics: UnitFile["diagnostics"],
): UnitFile {
  return new ParsedFile(file, new LineIndex(text), nodes, diagnostics);
}
