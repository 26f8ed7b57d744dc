import type { ProtectionChange } from "@flotilla/client";

/** Returns the row of a plan for a change of a standby, of snapshots or of backups. */
export function protectionRow(change: ProtectionChange): string[] {
  const { data, setting, action, maxLossMs = 0, changed = [] } = change;
  switch (setting) {
    case "standby": {
      if (action === "remove") return [setting, data, "removed, with its copy on a second machine"];
      const what = action === "add" ? "copied to a second machine" : "changed: max-loss";
      const loss = `a failover can lose up to ${maxLossMs / 1_000} s of writes`;
      return [setting, data, `${what}; ${loss}`];
    }
    case "snapshots":
      return ["snapshot", data, onOrOff(change)];
    default:
      return [
        setting,
        data,
        action === "change" ? `changed: ${changed.join(", ")}` : onOrOff(change),
      ];
  }
}

function onOrOff({ action }: ProtectionChange): string {
  return action === "add" ? "turned on" : "turned off";
}
