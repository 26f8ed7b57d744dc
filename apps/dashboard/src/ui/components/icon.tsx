import type { IconNode } from "lucide";
import { h, type VNode } from "preact";

/** Draws an icon of Lucide. It is decoration, so the element around it needs a text or a label. */
export function Icon({ of }: { readonly of: IconNode }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      {of.map(([tag, attributes]) => h(tag, attributes))}
    </svg>
  );
}

/** A button that shows only an icon. */
export function IconButton(props: {
  readonly icon: IconNode;
  readonly label: string;
  readonly onClick: () => void;
}): VNode {
  const { icon, label, onClick } = props;
  return (
    <button type="button" class="shortcut" title={label} aria-label={label} onClick={onClick}>
      <Icon of={icon} />
    </button>
  );
}
