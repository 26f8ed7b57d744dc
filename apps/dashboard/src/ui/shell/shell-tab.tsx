import "./shell.css";
import { SquareTerminal } from "lucide";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Empty } from "../components/basics.js";
import { Icon } from "../components/icon.js";
import { hasRole, machineName, nameOf } from "../state/cluster.js";
import type { Unit } from "../state/model.js";
import type { Ending } from "./connection.js";
import { shellTargets } from "./targets.js";
import type { OpenTerminal, ShellTarget } from "./terminal.js";

/** The keys that a phone's keyboard lacks. */
const KEYS = [
  { label: "Esc", name: "Esc", sequence: "\x1b" },
  { label: "Tab", name: "Tab", sequence: "\t" },
  { label: "Ctrl-C", name: "Ctrl-C", sequence: "\x03" },
  { label: "Ctrl-D", name: "Ctrl-D", sequence: "\x04" },
  { label: "↑", name: "Arrow up", sequence: "\x1b[A" },
  { label: "↓", name: "Arrow down", sequence: "\x1b[B" },
] as const;

/** Opens a shell in one of these units. It starts only on a click, so that no link can start one. */
export function ShellTab({ units }: { readonly units: readonly Unit[] }): VNode {
  const [opened, setOpened] = useState<{ readonly target: ShellTarget; readonly serial: number }>();
  if (!hasRole("deploy"))
    return <Empty icon={SquareTerminal}>A shell needs the role deploy.</Empty>;

  const targets = shellTargets(units);
  const hasBarred = units.some(({ unconfined }) => unconfined);
  const open = (target: ShellTarget): void =>
    setOpened({ target, serial: (opened?.serial ?? 0) + 1 });
  return (
    <>
      {hasBarred && (
        <p class="note idle">
          Your access is limited to this project, so you can open a shell only in containers that
          were deployed with such access.
        </p>
      )}
      {targets.length === 0 && !hasBarred && (
        <Empty icon={SquareTerminal}>A shell needs a running container.</Empty>
      )}
      <div class="shell-buttons">
        {targets.map((target) => (
          <button key={target.unit + target.machine} type="button" onClick={() => open(target)}>
            <Icon of={SquareTerminal} />
            Open a shell in {labelOf(target, targets)}
          </button>
        ))}
      </div>
      {opened && (
        <Session
          key={opened.serial}
          target={opened.target}
          label={labelOf(opened.target, targets)}
        />
      )}
    </>
  );
}

/** Names the machine too, if the unit runs on several. */
function labelOf({ unit, machine }: ShellTarget, all: readonly ShellTarget[]): string {
  const isGlobal = all.some((other) => other.unit === unit && other.machine !== machine);
  const { text } = nameOf(unit);
  return isGlobal ? `${text} on ${machineName(machine)}` : text;
}

function Session({
  target,
  label,
}: {
  readonly target: ShellTarget;
  readonly label: string;
}): VNode {
  const screen = useRef<HTMLDivElement>(null);
  const [terminal, setTerminal] = useState<OpenTerminal>();
  const [ending, setEnding] = useState<Ending>();

  useEffect(() => {
    const left = new AbortController();
    async function start(): Promise<void> {
      const { openTerminal } = await import("./terminal.js");
      if (left.signal.aborted || screen.current === null) return;
      const opened = openTerminal(screen.current, target, setEnding);
      left.signal.addEventListener("abort", () => opened.close());
      setTerminal(opened);
    }
    start().catch(() => {
      setEnding({ tone: "bad", message: "Cannot load the terminal.", hint: "Reload the page." });
    });
    return () => left.abort();
  }, [target]);

  return (
    <section class="shell" aria-label={`Shell in ${label}`}>
      {ending && (
        <p class={`note ${ending.tone}`} role="alert">
          {ending.message}
          {ending.hint && <br />}
          {ending.hint}
        </p>
      )}
      <div class="shell-frame">
        <div ref={screen} class="shell-screen" />
      </div>
      <div class="shell-buttons">
        {KEYS.map(({ label: text, name, sequence }) => (
          <button
            key={name}
            type="button"
            aria-label={name}
            disabled={terminal === undefined || ending !== undefined}
            onClick={() => terminal?.press(sequence)}
          >
            {text}
          </button>
        ))}
      </div>
      <p class="muted">
        This is {label}. Leaving the view ends the shell. Shift+Tab leaves the terminal.
      </p>
    </section>
  );
}
