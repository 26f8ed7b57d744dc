import type { ProcessSpec } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { readScheduling } from "./scheduling.js";

/** Kinds of memory by their bits in /proc/PID/coredump_filter (core(5)). */
const DUMPED =
  `private-anonymous shared-anonymous private-file-backed shared-file-backed elf-headers
  private-huge shared-huge private-dax shared-dax`.split(/\s+/);
const DUMPED_GROUPS: Readonly<Record<string, number>> = { default: 0x33, all: 0x1ff };

const PER_LINUX = 0;
const PER_LINUX32 = 8;

/** Returns the process settings that are not in the typed model (systemd.exec(5)). */
export function execSettings(
  settings: UnitSettings,
): Pick<
  ProcessSpec,
  "coredumpFilter" | "ignoreSigpipe" | "oomScoreAdjust" | "personality" | "scheduling"
> {
  const scheduling = readScheduling(settings);
  const score = settings.number("Service", "OOMScoreAdjust", Number.NaN);
  const personality = settings.last("Service", "Personality");
  const dumped = settings.words("Service", "CoredumpFilter");
  return {
    ignoreSigpipe: settings.flag("Service", "IgnoreSIGPIPE", true),
    ...(Object.keys(scheduling).length > 0 && { scheduling }),
    ...(!Number.isNaN(score) && { oomScoreAdjust: score }),
    ...(dumped.length > 0 && { coredumpFilter: dumped.reduce((all, one) => all | bitOf(one), 0) }),
    ...(personality !== undefined && {
      // The only personality besides the native one is the machine's 32-bit variant.
      personality: /64|s390x/.test(personality) ? PER_LINUX : PER_LINUX32,
    }),
  };
}

function bitOf(kind: string): number {
  const bit = DUMPED.indexOf(kind);
  return bit < 0 ? (DUMPED_GROUPS[kind] ?? Number.parseInt(kind, 16)) : 1 << bit;
}
