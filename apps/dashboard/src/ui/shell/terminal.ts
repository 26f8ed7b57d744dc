// Only this file imports xterm.js. The page loads it when a user opens a shell.
import "@xterm/xterm/css/xterm.css";
import "./adopted-style.js";
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import { bytesOf, type Ending, ShellConnection } from "./connection.js";

/** The container or service in which a shell runs. */
export interface ShellTarget {
  readonly unit: string;
  /** The machine's ID. */
  readonly machine: string;
}

/** A terminal on the page, with its shell. */
export interface OpenTerminal {
  /** Sends a key that a phone's keyboard lacks. */
  press(sequence: string): void;
  /** Ends the shell, and removes the terminal. */
  close(): void;
}

/** Prefers bash, which has history and completion. */
const SHELL = ["/bin/sh", "-c", "command -v bash >/dev/null && exec bash; exec /bin/sh"];

/** A shell redraws its line at each new size, and may erase output. So only a size that lasts counts. */
const RESIZE_MS = 200;

/** Shows a terminal that fills `element`, and starts a shell. The output stays after it has ended. */
export function openTerminal(
  element: HTMLElement,
  { unit, machine }: ShellTarget,
  onEnd: (ending: Ending) => void,
): OpenTerminal {
  const { fontFamily, backgroundColor, color } = getComputedStyle(element);
  const terminal = new Terminal({
    fontFamily,
    fontSize: 13,
    minimumContrastRatio: 4.5,
    scrollback: 5_000,
    theme: { background: backgroundColor, foreground: color },
    // A link in a program's output could name another address than it shows.
    linkHandler: { activate() {} },
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(element);
  fit.fit();

  const size = { rows: terminal.rows, columns: terminal.cols };
  const command = { argv: SHELL, machine, terminal: { ...size, kind: "xterm-256color" } };
  const connection = new ShellConnection(unit, command, {
    onOutput: (data) => new Promise((resolve) => terminal.write(data, resolve)),
    onEnd(ending) {
      terminal.options.disableStdin = true;
      onEnd(ending);
    },
  });
  terminal.onData((text) => connection.write(new TextEncoder().encode(text)));
  terminal.onBinary((binary) => connection.write(bytesOf(binary)));
  terminal.onResize(({ rows, cols }) => connection.resize({ rows, columns: cols }));
  // Tab belongs to the shell, so Shift+Tab is the keyboard's way out of the terminal.
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === "Tab" && shiftKey));

  let resizeTimer: ReturnType<typeof setTimeout> | undefined;
  const resizes = new ResizeObserver(() => {
    clearTimeout(resizeTimer);
    resizeTimer = setTimeout(() => fit.fit(), RESIZE_MS);
  });
  resizes.observe(element);
  terminal.focus();
  return {
    press(sequence) {
      terminal.input(sequence);
      terminal.focus();
    },
    close() {
      resizes.disconnect();
      clearTimeout(resizeTimer);
      connection.close();
      terminal.dispose();
    },
  };
}
