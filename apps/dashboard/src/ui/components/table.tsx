import { type IconNode, Search, SearchX } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { route, setQuery } from "../state/route.js";
import { Empty } from "./basics.js";
import { Icon } from "./icon.js";

const PAGE_ROWS = 100;
/** These columns explain themselves, so only screen readers get their headings. */
const UNTITLED = ["Actions", "Shortcuts"];

export interface TableProps<T> {
  readonly label: string;
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string | number;
  /** Cell renderers by heading. */
  readonly columns: Readonly<Record<string, (row: T) => ComponentChildren>>;
  readonly empty: ComponentChildren;
  readonly emptyIcon?: IconNode;
  /** The text that the filter searches. Without it there is no filter. */
  readonly textOf?: (row: T) => string;
  /** On a phone, a row has only its first two cells, its links and its shortcuts, so that many fit on the screen. */
  readonly isCompact?: boolean;
}

/** A table that shows 100 rows at a time. On a phone, each row becomes a list of labelled values. */
export function Table<T>(props: TableProps<T>): VNode {
  const { label, rows, keyOf, columns, empty, textOf, isCompact } = props;
  const [wantedPage, setPage] = useState(0);
  if (rows.length === 0) return <Empty icon={props.emptyIcon}>{empty}</Empty>;
  const filter = textOf ? searchText() : "";
  const found = filter ? rows.filter((row) => textOf?.(row).toLowerCase().includes(filter)) : rows;
  const page = Math.min(wantedPage, Math.max(0, Math.ceil(found.length / PAGE_ROWS) - 1));
  const [start, end] = [page * PAGE_ROWS, Math.min(found.length, (page + 1) * PAGE_ROWS)];
  return (
    <>
      {textOf && <SearchBox label={`Filter ${label.toLowerCase()}`} />}
      {found.length === 0 ? (
        <Empty icon={SearchX}>Nothing matches the filter.</Empty>
      ) : (
        <div class={isCompact ? "card table compact" : "card table"}>
          <table aria-label={label}>
            <thead>
              <tr>
                {Object.keys(columns).map((heading) => (
                  <th key={heading} scope="col">
                    <span class={UNTITLED.includes(heading) ? "unseen" : undefined}>{heading}</span>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {found.slice(start, end).map((row) => (
                <tr key={keyOf(row)}>
                  {Object.entries(columns).map(([heading, cell]) => (
                    <td key={heading} data-label={heading}>
                      <div>{cell(row)}</div>
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {found.length > PAGE_ROWS && (
        <div class="pager">
          <span class="muted">
            {start + 1}–{end} of {found.length.toLocaleString("en")}
          </span>
          <button type="button" disabled={page === 0} onClick={() => setPage(page - 1)}>
            Previous
          </button>
          <button type="button" disabled={end === found.length} onClick={() => setPage(page + 1)}>
            Next
          </button>
        </div>
      )}
    </>
  );
}

/** The text of the page's search box, in lower case. */
export function searchText(): string {
  return route.value.query.get("q")?.toLowerCase() ?? "";
}

export function SearchBox({ label }: { readonly label: string }): VNode {
  return (
    <div class="search">
      <Icon of={Search} />
      <input
        type="search"
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={label}
        value={route.value.query.get("q") ?? ""}
        onInput={({ currentTarget }) => setQuery("q", currentTarget.value)}
      />
      <kbd>/</kbd>
    </div>
  );
}
