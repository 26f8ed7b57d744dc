import type { ProjectRevision, RevisionService } from "@flotilla/client";
import { imageVersionName } from "@flotilla/internal/compose";
import type { VNode } from "preact";
import { projectRollback } from "../../actions/deployments.js";
import { ActionButtons } from "../../actions/dialog.js";
import { call, ifNotFound } from "../../api/http.js";
import { Ago, Badge, ImageName, Loaded } from "../../components/basics.js";
import { Table } from "../../components/table.js";
import { authorText, bytes, count, dateAndTime, shortDigest } from "../../format.js";
import { deployCommand, hasRole, isFolder } from "../../state/cluster.js";
import { replacedImages } from "../../state/replaced-images.js";
import { useQuery } from "../../state/use-query.js";
import { RevisionChanges } from "./changes.js";

function causeOf(one: ProjectRevision, all: readonly ProjectRevision[], project: string): string {
  const { cause, restores, withData, notRestored } = one;
  if (restores !== undefined) {
    const data = notRestored ? " with some of the data" : " with data";
    return `Rollback to ${restores}${withData ? data : ""}`;
  }
  if (cause === "up" && replacedImages(one, all).length > 0) return "Image update";
  if (isFolder(project) && cause === "found") return "Changed without a deployment";
  if (isFolder(project)) return cause === "up" ? "deploy" : cause;
  return cause === "found" ? "Changed without Compose" : `compose ${cause}`;
}

/** An image's version, or else its digest. */
function Version(props: {
  readonly service: RevisionService;
  readonly all: readonly ProjectRevision[];
}) {
  const { service, all } = props;
  const name = imageVersionName(
    service,
    all.flatMap(({ services }) => services),
    dateAndTime,
  );
  if (name !== undefined) return <span title={service.digest}>{name}</span>;
  return service.digest ? <code>{shortDigest(service.digest)}</code> : null;
}

/** A revision's commit and message. */
function Origin(props: { readonly revision: ProjectRevision }): VNode {
  const { commit, isDirty, message } = props.revision.provenance ?? {};
  return (
    <>
      {commit && <code title={commit}>{commit.slice(0, 8)}</code>}{" "}
      {isDirty && <Badge tone="idle" label="uncommitted changes" />}
      {message && (
        <div>
          <bdi>{message}</bdi>
        </div>
      )}
    </>
  );
}

function Changes(props: {
  readonly all: readonly ProjectRevision[];
  readonly revision: ProjectRevision;
  readonly project: string;
  readonly only?: string | undefined;
}) {
  const { changed, services } = props.revision;
  // A revision lists only containers, and a folder has other units too.
  const unlisted = isFolder(props.project) ? "" : "removed";
  return (props.only === undefined ? changed : [props.only]).map((name) => {
    const service = services.find((one) => one.service === name);
    return (
      <div key={name}>
        <strong>{name}</strong> {service ? <ImageName name={service.image} /> : unlisted}{" "}
        {service && <Version service={service} all={props.all} />}{" "}
        {service?.replicas !== undefined && (
          <span class="muted">{count(service.replicas, "replica")}</span>
        )}
      </div>
    );
  });
}

/** A failed deployment's outcome, or else the services whose version is not good. */
function Verdicts(props: { readonly revision: ProjectRevision }): VNode {
  const { outcome, bad = [], unconfirmed = [] } = props.revision;
  if (outcome) return <Badge tone={outcome === "failed" ? "bad" : "idle"} label={outcome} />;

  const unseen = unconfirmed.filter((service) => !bad.includes(service));
  return (
    <>
      {bad.length > 0 && <Badge tone="bad" label={`${bad.join(", ")} bad`} />}{" "}
      {unseen.length > 0 && <Badge tone="idle" label={`${unseen.join(", ")} unconfirmed`} />}
    </>
  );
}

/** A project's revisions, or those that changed one service. */
export function ProjectRevisions(props: {
  readonly project: string;
  readonly service?: string;
}): VNode {
  const { project, service } = props;
  const query = useQuery(async (signal) => {
    const input = { parameters: { name: project }, query: { brief: true, versions: true }, signal };
    return (await call("GET /flotilla/v1/projects/:name/revisions", input).catch(ifNotFound)) ?? [];
  });
  return (
    <Loaded query={query}>
      {(all) => (
        <>
          {all.length > 0 && <RevisionChanges {...{ project, service }} revisions={all} />}
          <Table
            label="Revisions"
            rows={all.filter(({ changed }) => !service || changed.includes(service)).reverse()}
            keyOf={({ revision }) => revision}
            empty={
              <>
                There are no revisions yet. <code>{deployCommand(project)}</code> adds one.
              </>
            }
            columns={{
              Revision: (one) => (
                <>
                  {one.revision} {one === all.at(-1) && <Badge tone="good" label="latest" />}{" "}
                  <Verdicts revision={one} />
                </>
              ),
              Time: ({ at }) => <Ago time={at} />,
              Author: ({ author }) =>
                author ? authorText(author) : <span class="muted">unknown</span>,
              Cause: (one) => causeOf(one, all, project),
              ...(all.some(({ provenance }) => provenance) && {
                Source: (one: ProjectRevision) => <Origin revision={one} />,
              }),
              Changes: (one) => (
                <Changes all={all} project={project} revision={one} only={service} />
              ),
              ...(all.some(({ checkpoint }) => checkpoint) && {
                Checkpoint: ({ checkpoint }: ProjectRevision) =>
                  checkpoint
                    ? `${bytes(checkpoint.sizeBytes)}, ${dateAndTime(checkpoint.at)}${checkpoint.problem ? ` (${checkpoint.problem})` : ""}`
                    : "–",
              }),
              ...(service === undefined &&
                hasRole("deploy") && {
                  Actions: (one: ProjectRevision) =>
                    one !== all.at(-1) && (
                      <ActionButtons actions={[projectRollback(project, one)]} />
                    ),
                }),
            }}
          />
        </>
      )}
    </Loaded>
  );
}
