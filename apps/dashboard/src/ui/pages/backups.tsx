import type { BackupStatus, VolumeInfo } from "@flotilla/client";
import { Archive } from "lucide";
import type { VNode } from "preact";
import { backupAction } from "../actions/operations.js";
import { call } from "../api/http.js";
import { ActionBar } from "../components/action-bar.js";
import { Ago, Badge, Facts, Loaded, PageHead, Section, Tile } from "../components/basics.js";
import { Standby } from "../components/standby.js";
import { Table } from "../components/table.js";
import { bytes, dateAndTime, duration } from "../format.js";
import { now } from "../state/browser.js";
import {
  explained,
  isDown,
  isLimited,
  isSingleServer,
  nameOf,
  onMachine,
} from "../state/cluster.js";
import { type Exposure, exposuresOf } from "../state/exposure.js";
import { qualified } from "../state/names.js";
import { volumeName } from "../state/resource-names.js";
import { scheduleText } from "../state/schedule-text.js";
import { useQuery } from "../state/use-query.js";

const METHODS = {
  snapshot: "from a snapshot",
  freeze: "with a short freeze",
  stop: "with a short stop",
  dump: "as a dump",
  live: "while in use; may be inconsistent",
};

export function BackupsPage(): VNode {
  const query = useQuery((signal) =>
    Promise.all([
      call("GET /flotilla/v1/backup-status", { signal }),
      call("GET /flotilla/v1/volumes", { signal }),
    ]),
  );
  const [status] = query.data ?? [];
  const canRun = status?.settings?.paused === false && !isLimited();
  return (
    <>
      <PageHead
        title="Backups"
        subtitle={`The data that you would lose if ${isSingleServer.value ? "the server" : "a machine"} failed now`}
      >
        {canRun && <ActionBar actions={[backupAction(status)]} />}
      </PageHead>
      <Loaded query={query}>
        {([status, volumes]) => <Backups status={status} volumes={volumes} />}
      </Loaded>
    </>
  );
}

function Backups(props: { readonly status: BackupStatus; readonly volumes: VolumeInfo[] }): VNode {
  const { status, volumes } = props;
  const { settings, running, verification, items } = status;
  const all = exposuresOf(status, volumes, now.value);
  const cluster = items.find(({ type }) => type === "cluster");
  return (
    <>
      {settings === undefined && (
        <p class="note busy">
          <strong>Backups are off.</strong> An admin turns them on with{" "}
          <code>flotilla backup configure</code>.
        </p>
      )}
      {(settings?.paused || settings?.expiryPaused) && (
        <p class="note busy">
          <strong>
            {settings.paused ? "Backups are paused" : "No backup expires"} after a restore.
          </strong>{" "}
          An admin ends that with <code>flotilla backup resume</code>.
        </p>
      )}
      {running.map(({ type, machineName, startedAt }) => (
        <p key={`${type} ${startedAt}`} class="note busy" role="status">
          <strong>In progress: {type}.</strong> It began <Ago time={startedAt} />
          {onMachine(machineName)}.
        </p>
      ))}
      {Object.entries({ "backup of Flotilla's settings": cluster, verification }).map(
        ([what, result]) =>
          result?.error && (
            <p key={what} class="note bad">
              <strong>The last {what} failed:</strong> {result.error}
            </p>
          ),
      )}
      {all.length > 0 && <Summary all={all} status={status} />}
      <Table
        label="Data"
        rows={all}
        keyOf={({ item }) => `${item.machineName} ${item.name}`}
        textOf={({ item }) => [item.name, item.machineName, ...item.units].join(" ")}
        emptyIcon={Archive}
        empty={
          <>
            <strong>No data yet.</strong> The volumes and bind mounts of your projects will appear
            here.
          </>
        }
        columns={{
          Data: Name,
          "Would lose": Loss,
          "Last good backup": LastGood,
          ...(!isSingleServer.value && {
            Standby: ({ volume }: Exposure) =>
              volume?.standby ? (
                <Standby standby={volume.standby} />
              ) : (
                <span class="muted">none</span>
              ),
          }),
        }}
      />
      {settings && !isLimited() && (
        <Section title="Repository">
          <Facts
            facts={{
              Location: settings.repository,
              Keeps: Object.entries(settings.keep)
                .map(([rule, kept]) => (rule === "last" ? `the last ${kept}` : `${kept} ${rule}`))
                .join(", "),
              "Settings backed up": <AgoOrNever time={cluster?.lastBackupAt} />,
              "Last verified": <AgoOrNever time={verification.lastVerifiedAt} />,
            }}
          />
        </Section>
      )}
    </>
  );
}

function Summary({ all, status }: { readonly all: Exposure[]; readonly status: BackupStatus }) {
  const bare = all.filter(({ tone }) => tone === "bad").length;
  const excluded = all.filter(({ tone }) => tone === "idle").length;
  const included = all.length - excluded;
  const worst = all.find(({ source }) => source !== undefined);
  const next = Math.min(...status.items.flatMap(({ nextBackupAt }) => nextBackupAt ?? []));
  const isScheduled = next !== Infinity;
  return (
    <div class="tiles">
      <Tile
        label="Protected data"
        value={`${included - bare} of ${included}`}
        tone={bare === 0 ? undefined : "bad"}
        note={excluded > 0 ? `${excluded} more excluded` : "Volumes and bind mounts"}
      />
      <Tile
        label={worst?.source === "standby" ? "Oldest standby" : "Oldest backup"}
        value={worst ? duration(worst.lossMs) : "–"}
        tone={worst?.tone === "busy" ? "busy" : undefined}
        note={worst ? volumeName(worst.volume ?? worst.item).text : "Nothing is protected"}
      />
      <Tile
        label="Next backup"
        value={
          !isScheduled ? "None" : next > now.value ? `in ${duration(next - now.value)}` : "Due"
        }
        note={
          isScheduled
            ? `${dateAndTime(next)}; ${scheduleText(status.settings?.schedule ?? "")}`
            : "Not scheduled"
        }
      />
    </div>
  );
}

function Name({ item: { name, machineName, units }, volume }: Exposure): VNode {
  const owner = volume?.anonymous && qualified(nameOf(units[0] ?? ""));
  return (
    <>
      <span class="name">
        {owner ? `${volume.destination} of ${owner}` : volumeName(volume ?? { name }).text}
      </span>
      {!isSingleServer.value && (
        <div class="muted small">
          on {machineName || "every machine"}{" "}
          {(volume?.machineUp === false || isDown(machineName)) && (
            <Badge tone="bad" label="down" />
          )}
        </div>
      )}
    </>
  );
}

function Loss({ source, lossMs, tone, item, isInDoubt }: Exposure): VNode {
  return (
    <>
      <Badge tone={tone} label={source ? `the last ${duration(lossMs)}` : "everything"} />
      <div class="muted small">
        {source === "backup" && "after a restore"}
        {source === "backup" && isInDoubt && "; more if the backup is damaged"}
        {source === "standby" && "after a failover"}
        {source === "standby" && item.lastBackupAt === undefined && "; everything if it is deleted"}
        {source === undefined &&
          (item.lastBackupAt === undefined
            ? "it exists nowhere else"
            : "its backups are on the same machine")}
      </div>
    </>
  );
}

function LastGood({ item, isOverdue, isInDoubt }: Exposure): VNode {
  const { lastBackupAt, method, reason, error } = item;
  return (
    <>
      <AgoOrNever time={lastBackupAt} />
      {item.bytes !== undefined && `, ${bytes(item.bytes)}`}{" "}
      {(error !== undefined || isOverdue) && (
        <Badge tone="bad" label={error === undefined ? "overdue" : "last attempt failed"} />
      )}{" "}
      {isInDoubt && <Badge tone="bad" label="verification failed" />}
      <div class="muted small">
        {error
          ? explained(error)
          : method === "none"
            ? `excluded: ${reason}`
            : lastBackupAt && METHODS[method]}
      </div>
    </>
  );
}

function AgoOrNever({ time }: { readonly time: number | undefined }): VNode {
  return time === undefined ? <span>never</span> : <Ago time={time} />;
}
