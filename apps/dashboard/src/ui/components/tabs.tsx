import type { ComponentChildren, VNode } from "preact";
import { href, route } from "../state/route.js";

/** The views of a page, by label. A label in lower case is the last part of its address. */
export function Tabs(props: { readonly tabs: Readonly<Record<string, ComponentChildren>> }): VNode {
  const { tabs } = props;
  const [list = "", name = "", wanted] = route.value.path;
  const labels = Object.keys(tabs);
  const current = labels.find((label) => label.toLowerCase() === wanted) ?? "Summary";
  return (
    <>
      <nav class="tabs" aria-label="Views">
        {labels.map((label) => (
          <a
            key={label}
            href={href(list, name, label.toLowerCase())}
            aria-current={label === current ? "page" : undefined}
          >
            {label}
          </a>
        ))}
      </nav>
      <div key={current} class="stack">
        {tabs[current]}
      </div>
    </>
  );
}
