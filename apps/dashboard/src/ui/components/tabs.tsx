import type { ComponentChildren, VNode } from "preact";
import { href, route } from "../state/route.js";
import { LinkRow } from "./link-row.js";

/** The views of a page, by label. A label in lower case is the last part of its address. */
export function Tabs(props: { readonly tabs: Readonly<Record<string, ComponentChildren>> }): VNode {
  const { tabs } = props;
  const [list = "", name = "", wanted] = route.value.path;
  const labels = Object.keys(tabs);
  const current = labels.find((label) => label.toLowerCase() === wanted) ?? "Summary";
  return (
    <>
      <LinkRow class="tabs" label="Views" current={current}>
        {labels.map((label) => (
          <a
            key={label}
            href={href(list, name, label.toLowerCase())}
            aria-current={label === current ? "page" : undefined}
          >
            {label}
          </a>
        ))}
      </LinkRow>
      <div key={current} class="stack">
        {tabs[current]}
      </div>
    </>
  );
}
