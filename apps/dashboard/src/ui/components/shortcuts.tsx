import { type IconNode, RotateCw, ScrollText, SquareTerminal } from "lucide";
import type { VNode } from "preact";
import type { Action } from "../actions/action.js";
import { shellTargets } from "../shell/targets.js";
import { hasRole } from "../state/cluster.js";
import type { Unit } from "../state/model.js";
import { href } from "../state/route.js";
import { IconAction } from "./action-bar.js";
import { Icon } from "./icon.js";

interface Props {
  /** The name of the row, for the labels. */
  readonly subject: string;
  /** The path of the page that has the row's logs and shell. */
  readonly path: readonly string[];
  readonly units: readonly Unit[];
  /** The actions of that page. */
  readonly actions: readonly Action[];
}

/** A row's shortcuts to its logs, a shell and a restart, as far as its state and the role allow. */
export function Shortcuts({ subject, path, units, actions }: Props): VNode {
  const restart = actions.find(({ verb }) => verb === "Restart");
  const shell = (
    <Link icon={SquareTerminal} to={href(...path, "shell")} title="Shell" of={subject} />
  );
  return (
    <div class="shortcuts">
      <Link icon={ScrollText} to={href(...path, "logs")} title="Logs" of={subject} />
      {hasRole("deploy") && (
        <>
          {shellTargets(units).length > 0 ? shell : <Unavailable icon={SquareTerminal} />}
          {restart ? (
            <IconAction action={restart} look="shortcut" />
          ) : (
            <Unavailable icon={RotateCw} />
          )}
        </>
      )}
    </div>
  );
}

/** Keeps the place of a shortcut that needs a running container. */
function Unavailable({ icon }: { readonly icon: IconNode }): VNode {
  return (
    <span class="shortcut unavailable">
      <Icon of={icon} />
    </span>
  );
}

function Link(props: {
  readonly icon: IconNode;
  readonly to: string;
  readonly title: string;
  readonly of: string;
}): VNode {
  const { icon, to, title, of } = props;
  return (
    <a class="shortcut" href={to} title={title} aria-label={`${title} of ${of}`}>
      <Icon of={icon} />
    </a>
  );
}
