import type { ProcessSpec } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { standardSettings, terminalOf } from "./standard-settings.js";

/** The kernel's numbers of rows and columns have 16 bits. */
const SIZE_MAX = 0xffff;

/** Reads TTYReset=, UtmpIdentifier= and related settings (systemd.exec(5)). */
export function terminalSettings(settings: UnitSettings): Pick<ProcessSpec, "terminal" | "login"> {
  const hangsUp = settings.flag("Service", "TTYVHangup");
  const resets = settings.flag("Service", "TTYReset");
  const clears = settings.flag("Service", "TTYVTDisallocate");
  const size = sizeOf(settings);
  const id = settings.last("Service", "UtmpIdentifier");
  const mode = settings.typed<"init" | "login" | "user">("Service", ["UtmpMode"]).at(-1);
  const terminal = settings.last("Service", "TTYPath") ?? "";
  return {
    ...((hangsUp || resets || clears || size) && {
      terminal: { path: terminalOf(settings), hangsUp, resets, clears, ...size },
    }),
    ...(id !== undefined && { login: { id, as: mode ?? "init", terminal } }),
  };
}

/** Returns the configured terminal size, if the service uses a terminal. */
function sizeOf(settings: UnitSettings): { rows?: number; columns?: number } | undefined {
  if (!Object.values(standardSettings(settings)).some((one) => one.startsWith("tty"))) return;
  const [rows, columns] = ["TTYRows", "TTYColumns"].map((key) =>
    settings.typed<number>("Service", [key]).at(-1),
  );
  if (rows === undefined && columns === undefined) return undefined;
  return {
    ...(rows !== undefined && { rows: Math.min(rows, SIZE_MAX) }),
    ...(columns !== undefined && { columns: Math.min(columns, SIZE_MAX) }),
  };
}
