import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";

/** Links in one row. If that is wider than the screen, it scrolls to the current one. */
export function LinkRow(props: {
  readonly label: string;
  readonly class: string;
  /** Changes with the link that has `aria-current`. */
  readonly current: string;
  readonly children: ComponentChildren;
}): VNode {
  const row = useRef<HTMLElement>(null);
  useEffect(() => {
    const link = row.current?.querySelector<HTMLElement>("[aria-current]");
    if (!row.current || !link) return;
    row.current.scrollLeft = link.offsetLeft - (row.current.clientWidth - link.offsetWidth) / 2;
  }, [props.current]);
  return (
    <nav ref={row} class={`link-row ${props.class}`} aria-label={props.label}>
      {props.children}
    </nav>
  );
}
