import type { BackupStatus, VolumeInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { isBackupInDoubt } from "../state/exposure.js";
import { Ago, Badge } from "./basics.js";

interface Props {
  readonly volume: VolumeInfo;
  /** Absent until it has loaded. */
  readonly status: BackupStatus | undefined;
}

/** The time of a volume's last good backup, and whether a later one or the verification has failed. */
export function LastBackup({ volume, status }: Props): VNode {
  const item = status?.items.find(({ type, name }) => type === "volume" && name === volume.name);
  if (item === undefined || volume.state === "orphaned") return <Ago time={undefined} />;
  if (item.method === "none") return <span class="muted">excluded</span>;
  return (
    <span title={item.error}>
      {item.lastBackupAt === undefined ? "never" : <Ago time={item.lastBackupAt} />}{" "}
      {item.error !== undefined && <Badge tone="bad" label="failed" />}
      {item.error === undefined && item.onSameMachine && <Badge tone="busy" label="same machine" />}{" "}
      {status && isBackupInDoubt(item, status) && <Badge tone="bad" label="verification failed" />}
    </span>
  );
}
