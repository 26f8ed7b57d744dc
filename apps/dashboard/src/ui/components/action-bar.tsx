import { Archive, CircleArrowUp, type IconNode, Play, RotateCw, Scaling, Square } from "lucide";
import type { VNode } from "preact";
import type { Action } from "../actions/action.js";
import { ActionButtons } from "../actions/dialog.js";
import { hasRole } from "../state/cluster.js";
import { Icon } from "./icon.js";

const ICONS: Readonly<Record<string, IconNode>> = {
  "Back up": Archive,
  Restart: RotateCw,
  Scale: Scaling,
  Start: Play,
  Stop: Square,
  Update: CircleArrowUp,
};

/** The first of these that a page offers is its primary action. */
const PRIMARY_VERBS = ["Promote", "Uncordon", "Start", "Update", "Back up", "Restart"];

/** The actions of a page that the user's role allows. One is emphasized, and comes last. */
export function ActionBar({ actions }: { readonly actions: readonly Action[] }): VNode {
  const [primary] = PRIMARY_VERBS.flatMap((verb) => actions.filter((one) => one.verb === verb));
  const others = actions.filter((action) => action !== primary);
  return (
    <>
      {others.map((action) => (
        <IconAction key={action.verb} action={action} look="secondary" />
      ))}
      {primary && <IconAction action={primary} look="primary" />}
    </>
  );
}

/** An action's button with its icon, if the user's role allows it. A shortcut shows only the icon. */
export function IconAction(props: {
  readonly action: Action;
  readonly look: "primary" | "secondary" | "shortcut";
}): VNode | null {
  const { action, look } = props;
  if (!hasRole(action.role)) return null;
  const icon = ICONS[action.verb];
  return (
    <span class={`action ${look}`} title={look === "shortcut" ? action.verb : undefined}>
      {icon && <Icon of={icon} />}
      <ActionButtons actions={[action]} />
    </span>
  );
}
