import type { KnownFinding } from "@flotilla/client";
import { noQuorum } from "@flotilla/client/internal";
import type { UnitStatus } from "@flotilla/supervisor";

/** Describes a machine that started without a quorum, and the units that it cannot start. */
export function offlineFindings(
  machine: string,
  leftOut: ReadonlyMap<string, string>,
  statuses: readonly Pick<UnitStatus, "name" | "sub" | "statusText">[],
): KnownFinding[] {
  const hint = "bring a majority of the store's members back";
  const waiting = statuses.flatMap(({ name, sub, statusText }) =>
    sub === "preparing" && statusText.startsWith("waiting") ? [[name, statusText] as const] : [],
  );
  return [
    {
      severity: "warning",
      code: "started-offline",
      where: machine,
      what: "started without a quorum, and runs the units that it ran last",
      hint,
      causedBy: [noQuorum()],
    },
    ...[...leftOut, ...waiting].map(
      ([unit, reason]): KnownFinding => ({
        severity: "warning",
        code: "unit-needs-quorum",
        where: unit,
        key: machine,
        what: `does not start on ${machine} without a quorum: ${reason}`,
        hint,
        causedBy: [{ codes: ["started-offline"], where: machine }],
      }),
    ),
  ];
}
