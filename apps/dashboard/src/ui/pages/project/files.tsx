import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { call, ifNotFound } from "../../api/http.js";
import { Badge, Empty, Loaded } from "../../components/basics.js";
import { Diff, TextFile } from "../../components/unit-file.js";
import { hasRole, projects } from "../../state/cluster.js";
import { changedFiles, type FileChange, filesOf, type ProjectFile } from "../../state/sources.js";
import { useQuery } from "../../state/use-query.js";
import { useGitFollow } from "./git.js";

/** Returns the files of a revision or of the present state, or null if the cluster does not have them. */
async function loadFiles(
  name: string,
  revision: number | undefined,
  signal: AbortSignal,
): Promise<ProjectFile[] | null> {
  if (revision === 0) return [];
  const input = { parameters: { name }, query: { revision }, signal };
  const source = await call("GET /flotilla/v1/projects/:name/source", input).catch(ifNotFound);
  return source ? filesOf(source) : null;
}

interface FilesProps {
  readonly project: string;
}

/** The files that a project was deployed from. */
export function ProjectFiles(props: FilesProps): VNode {
  if (hasRole("admin")) return <Files {...props} />;
  return <Empty>Only an admin can see the Compose file, because it may contain secrets.</Empty>;
}

function Files({ project }: FilesProps): VNode {
  const followed = useGitFollow(project).data;
  const { revision, source } = projects.value.find(({ name }) => name === project) ?? {};
  // The audit trail records each read, so the files are loaded once for each revision.
  const query = useQuery<ProjectFile[] | null>(
    async (signal, known) => (known === undefined ? loadFiles(project, undefined, signal) : known),
    { key: `${revision}`, onChange: false },
  );
  return (
    <Loaded query={query}>
      {(files) =>
        files === null ? (
          <Empty>
            This project's files are not stored. <code>flotilla compose up</code> in its directory
            stores them.
          </Empty>
        ) : (
          <>
            {followed && followed.state !== "paused" ? (
              <p class="muted">
                As deployed. To change them, push a commit to <code>{followed.url}</code>.
              </p>
            ) : (
              <p class="muted">
                As deployed from <code>{source?.directory}</code>. To change them, edit them there
                and run <code>flotilla compose up</code>.
              </p>
            )}
            {files.map((file) => (
              <FileCard key={file.name} title={file.name} isOpen={file.isCompose}>
                {file.text === undefined ? <NoText file={file} /> : <TextFile text={file.text} />}
              </FileCard>
            ))}
          </>
        )
      }
    </Loaded>
  );
}

/** The lines of a project's files that differ between two revisions. Only an admin may load it. */
export function FileChanges(props: {
  readonly project: string;
  readonly from: number;
  readonly to: number;
}): VNode {
  const { project, from, to } = props;
  const query = useQuery<FileChange[] | null>(
    async (signal, known) => {
      if (known !== undefined) return known;
      const [before, after] = await Promise.all([
        loadFiles(project, from, signal),
        loadFiles(project, to, signal),
      ]);
      return before && after && changedFiles(before, after);
    },
    { key: `${from} ${to}`, onChange: false },
  );
  return (
    <Loaded query={query}>
      {(changes) => {
        if (changes === null) {
          return <p class="muted">The files of at least one of these revisions are not stored.</p>;
        }
        if (changes.length === 0) return <p class="muted">The files are the same.</p>;
        return changes.map((change) => <ChangedFile key={change.name} {...change} />);
      }}
    </Loaded>
  );
}

function ChangedFile({ name, isCompose, before, after }: FileChange): VNode {
  const unreadable = [after, before].find((file) => file && file.text === undefined);
  const title = (
    <>
      {name} {before === undefined && <Badge tone="good" label="added" />}
      {after === undefined && <Badge tone="bad" label="removed" />}
    </>
  );
  return (
    <FileCard title={title} isOpen={isCompose}>
      {unreadable ? (
        <NoText file={unreadable} />
      ) : (
        <Diff from={before?.text ?? ""} to={after?.text ?? ""} />
      )}
    </FileCard>
  );
}

function NoText({ file }: { readonly file: ProjectFile }): VNode {
  const reason = file.content === undefined ? "was too large to keep" : "is not text";
  return <p class="muted">This file {reason}.</p>;
}

/** A file that folds. Its text is on the page only while it is open, so that no secret shows by itself. */
export function FileCard(props: {
  readonly title: ComponentChildren;
  readonly isOpen: boolean;
  readonly children: ComponentChildren;
}): VNode {
  const [isOpen, setOpen] = useState(props.isOpen);
  return (
    <details class="file" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{props.title}</summary>
      {isOpen && props.children}
    </details>
  );
}
