import { structuredPatch } from "diff";
import type { VNode } from "preact";
import { Empty } from "./basics.js";

const LINES_MAX = 5_000;
const DIFF_TIMEOUT_MS = 500;

function Lines(props: { readonly lines: readonly string[]; classOf(line: string): string }): VNode {
  return (
    <div class="card code">
      {props.lines.slice(0, LINES_MAX).map((line, i) => (
        <div key={i} class={props.classOf(line)}>
          {line || " "}
        </div>
      ))}
      {props.lines.length > LINES_MAX && (
        <div class="gap">Only the first {LINES_MAX} lines are shown.</div>
      )}
    </div>
  );
}

export function UnitFile({ content }: { readonly content: string }): VNode {
  const classOf = (line: string): string =>
    line.startsWith("[") ? "origin" : /^\s*[#;]/.test(line) ? "muted" : "";
  return <Lines lines={content.trimEnd().split(/\r?\n/)} classOf={classOf} />;
}

/** A file that a user has written. Comments are dimmed. */
export function TextFile({ text }: { readonly text: string }): VNode {
  const classOf = (line: string): string => (/^\s*#/.test(line) ? "muted" : "");
  return <Lines lines={text.trimEnd().split(/\r?\n/)} classOf={classOf} />;
}

export function Diff({ from, to }: { readonly from: string; readonly to: string }): VNode {
  const patch = structuredPatch("", "", from, to, "", "", { context: 3, timeout: DIFF_TIMEOUT_MS });
  if (patch === undefined) return <Empty>The versions differ too much to compare here.</Empty>;
  if (patch.hunks.length === 0) return <Empty>The file is the same.</Empty>;
  const lines = patch.hunks.flatMap((hunk, i) => [...(i > 0 ? ["…"] : []), ...hunk.lines]);
  const classOf = (line: string): string =>
    line.startsWith("+") ? "added" : line.startsWith("-") ? "removed" : "";
  return <Lines lines={lines.filter((line) => !line.startsWith("\\"))} classOf={classOf} />;
}
