import type { FindingCode, KnownFinding } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { nameOfMachine } from "../../../state/membership/roster.js";
import type { VolumeContext } from "../context.js";
import { keptCopies } from "../copies.js";
import { activeMove } from "../placement.js";
import { needsConversion } from "../policy.js";
import type { SnapshotPool } from "./pool.js";
import { RESERVE_BYTES } from "./pool-size.js";

/** Finds a pool that is unusable or full, and volumes of this machine whose snapshots fall short. */
export async function snapshotFindings(
  context: VolumeContext,
  pool: SnapshotPool,
): Promise<KnownFinding[]> {
  const { view, machineId } = context;
  const machine = nameOfMachine(view, machineId);
  const problem = pool.exists ? await poolFinding(pool, machine) : undefined;
  const findings: KnownFinding[] = problem ? [problem] : [];
  for (const copy of keptCopies(view)) {
    const { name: where, id } = copy;
    if (copy.machine !== machineId || view.records.volume.get(where)?.value.id !== id) continue;
    if (needsConversion(context, where) && !activeMove(view, { units: [], volumes: [where] })) {
      findings.push({
        severity: "warning",
        code: "volume-not-converted",
        where,
        what: "it is to have snapshots, but is still a plain directory",
        hint: `flotilla volume move ${where} ${machine} converts it, and stops its units meanwhile`,
        causedBy: [{ codes: ["volume-move-failed"], where }],
      });
    }
    if (!(await pool.holds(copy))) continue;
    const reasons = await pool.unshippable(copy);
    const hasNoCow = reasons.length === 0 && (await pool.hasNoCowFiles(copy));
    if (reasons.length === 0 && !hasNoCow) continue;
    findings.push({
      severity: hasNoCow ? "warning" : "error",
      code: "volume-snapshot-incomplete",
      where,
      what:
        reasons[0] ?? "it has directories with chattr +C, which a standby or backup does not keep",
      hint: hasNoCow ? "remove the attribute with chattr -C" : "replace it with a plain directory",
    });
  }
  return findings;
}

async function poolFinding(pool: SnapshotPool, where: string): Promise<KnownFinding | undefined> {
  let code: FindingCode = "volume-pool-unavailable";
  try {
    await pool.open();
    code = "volume-pool-full";
    await pool.reserve(RESERVE_BYTES / 2);
    return undefined;
  } catch (error) {
    const { hint = "see flotillad's log" } = error as { hint?: string };
    const causedBy = [{ codes: ["disk-full" as const], where }];
    return { severity: "error", code, where, what: messageOf(error), hint, causedBy };
  }
}
