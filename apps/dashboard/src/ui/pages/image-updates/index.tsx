import type { ImageCheck } from "@flotilla/client";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { newImageOf, updateAction } from "../../actions/image-updates.js";
import { updateAllAction } from "../../actions/update-all.js";
import { call } from "../../api/http.js";
import { IconAction } from "../../components/action-bar.js";
import {
  Ago,
  Badge,
  Empty,
  ImageName,
  Loaded,
  PageHead,
  ProjectLink,
  Section,
} from "../../components/basics.js";
import { UndoButton, UpdateResult } from "../../components/last-update.js";
import { NewImages, VersionChange } from "../../components/new-images.js";
import { Table } from "../../components/table.js";
import { authorText } from "../../format.js";
import { hasRole, projects } from "../../state/cluster.js";
import {
  checkProject,
  forEachProject,
  forgetChecks,
  hasUpdate,
  imageChecks,
  isChecked,
  type ProjectCheck,
} from "../../state/image-checks.js";
import type { LastUpdate } from "../../state/last-update.js";
import type { Condition } from "../../state/model.js";
import { scheduleText } from "../../state/schedule-text.js";
import { useLastUpdates } from "../../state/use-last-updates.js";
import { useQuery } from "../../state/use-query.js";

/** Opening the page repeats the checks that are older than this. */
const FRESH_MS = 600_000;

const STATUSES: Readonly<Record<ImageCheck["status"], Condition>> = {
  available: { tone: "busy", label: "new image" },
  current: { tone: "good", label: "up to date" },
  skipped: { tone: "idle", label: "skipped" },
  failed: { tone: "bad", label: "check failed" },
};

/** Checks all projects for newer images, updates them, and undoes updates. */
export function ImageUpdatesPage(): VNode {
  const names = projects.value
    .filter(({ services }) => services.length > 0)
    .map(({ name }) => name);
  const mayCheck = hasRole("deploy");
  const isChecking = useChecks(mayCheck ? names : []);
  const outdated = [...imageChecks.value]
    .filter(([name, check]) => names.includes(name) && hasUpdate(check))
    .map(([name, { images }]) => [name, images] as const)
    .sort(([a], [b]) => a.localeCompare(b));

  return (
    <>
      <PageHead title="Updates" subtitle={<ClusterSetting />}>
        {mayCheck && (
          <button type="button" disabled={isChecking} onClick={() => forgetChecks(names)}>
            {isChecking ? "Checking…" : "Check again"}
          </button>
        )}
        {outdated.length > 1 && !isChecking && (
          <IconAction action={updateAllAction(new Map(outdated))} look="primary" />
        )}
      </PageHead>
      <LastUpdates />
      <Section title="Images">
        {mayCheck ? (
          <Checks names={names} look={outdated.length > 1 ? "secondary" : "primary"} />
        ) : (
          <Empty>Checking for new images needs the role deploy.</Empty>
        )}
      </Section>
    </>
  );
}

/** Checks the projects that have no recent result, while the page is open. Returns true meanwhile. */
function useChecks(names: readonly string[]): boolean {
  const [isChecking, setChecking] = useState(false);
  const [stop] = useState(() => new AbortController());
  useEffect(() => {
    const stale = [...imageChecks.peek()].filter(([, { at }]) => Date.now() - at > FRESH_MS);
    forgetChecks(stale.map(([name]) => name));
    return () => stop.abort();
  }, [stop]);

  const unchecked = names.filter((name) => !isChecked(name));
  useEffect(() => {
    if (isChecking || unchecked.length === 0) return;
    setChecking(true);
    // A failure is kept as the project's result.
    const check = (name: string) => checkProject(name, stop.signal).catch(() => undefined);
    void forEachProject(unchecked, stop.signal, check).then(() => setChecking(false));
  });
  return isChecking || unchecked.length > 0;
}

function ClusterSetting(): VNode | null {
  const { data } = useQuery((signal) => call("GET /flotilla/v1/auto-update", { signal }), {
    intervalMs: 60_000,
    onChange: false,
  });
  if (data === undefined) return null;
  return (
    <>
      Default for automatic updates: {settingInWords(data.schedule)}. To change that, run{" "}
      <code>flotilla image auto-update</code>.
    </>
  );
}

function settingInWords(setting: string | undefined): string {
  if (setting === undefined) return "off";
  const schedule = setting.replace(/^notify /, "");
  return schedule === setting ? scheduleText(schedule) : `only reported, ${scheduleText(schedule)}`;
}

function Checks(props: {
  readonly names: readonly string[];
  readonly look: "primary" | "secondary";
}): VNode {
  const { names, look } = props;
  const rows = names.map((name) => ({ name, check: imageChecks.value.get(name) }));
  return (
    <Table
      label="Images"
      rows={rows.toSorted((a, b) => urgencyOf(b.check) - urgencyOf(a.check))}
      keyOf={({ name }) => name}
      textOf={({ name }) => name}
      empty={
        <>
          <strong>No projects yet.</strong> <code>flotilla compose up</code> deploys one.
        </>
      }
      columns={{
        Project: ({ name }) => <ProjectLink name={name} />,
        Images: ({ check }) => <CheckResult check={check} />,
        Checked: ({ check }) => <Ago time={check?.at} />,
        Actions: ({ name, check }) =>
          check && hasUpdate(check) && <IconAction action={updateAction(name)} look={look} />,
      }}
    />
  );
}

/** Projects with new images come first, and then those whose check has failed. */
function urgencyOf(check: ProjectCheck | undefined): number {
  if (check === undefined) return 0;
  if (hasUpdate(check)) return 2;
  return check.error || check.images.some(({ status }) => status === "failed") ? 1 : 0;
}

function CheckResult({ check }: { readonly check: ProjectCheck | undefined }): VNode {
  if (check === undefined) return <span class="muted">checking…</span>;
  if (check.error !== undefined) {
    return (
      <div>
        <Badge {...STATUSES.failed} /> {check.error.message}
      </div>
    );
  }
  return (
    <div class="new-images">
      {check.images.map((image) => (
        <CheckedImage key={image.reference} image={image} />
      ))}
    </div>
  );
}

function CheckedImage({ image }: { readonly image: ImageCheck }): VNode {
  const { reference, services, status, reason, hint } = image;
  const newer = newImageOf(image);
  return (
    <div>
      <Badge {...STATUSES[status]} /> <strong>{services.join(", ")}</strong>{" "}
      <span class="muted">
        <ImageName name={reference} />
      </span>{" "}
      {newer && <VersionChange image={newer} />}
      {reason && <div class="muted small">{reason}</div>}
      {status === "failed" && hint && <div class="muted small">Hint: {hint}</div>}
    </div>
  );
}

/** Each project's last update, newest first. */
function LastUpdates(): VNode | null {
  const query = useLastUpdates();
  const updates = [...(query.data?.values() ?? [])].flatMap(({ update }) => update ?? []);
  if (updates.length === 0 && query.error === undefined) return null;
  return (
    <Section title="Last updates">
      <Loaded query={query}>
        {() => (
          <Table
            label="Last updates"
            rows={updates.toSorted((a, b) => b.at - a.at)}
            keyOf={({ project }) => project}
            empty="There are none."
            columns={{
              Project: ({ project }) => <ProjectLink name={project} />,
              Result: (update) => <UpdateResult update={update} />,
              Images: ({ images }) => <NewImages images={images} />,
              Started: ({ at, author }) => (
                <span>
                  <Ago time={at} /> {author && `by ${authorText(author)}`}
                </span>
              ),
              ...(hasRole("deploy") && {
                Actions: (update: LastUpdate) => <UndoButton update={update} />,
              }),
            }}
          />
        )}
      </Loaded>
    </Section>
  );
}
