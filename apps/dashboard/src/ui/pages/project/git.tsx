/** The branch that a project follows: its deployed and newest commit, and why it waits. */
import type { GitCommit, GitFollow, GitObstacle, GitState } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, ifNotFound } from "../../api/http.js";
import { Ago, Badge, ErrorNote } from "../../components/basics.js";
import { changes, hasRole } from "../../state/cluster.js";
import { forgeLink } from "../../state/forge.js";
import type { Condition } from "../../state/model.js";
import { type Query, useQuery } from "../../state/use-query.js";

const STATES: Readonly<Record<GitState, Condition>> = {
  pending: { tone: "busy", label: "checking" },
  deploying: { tone: "busy", label: "deploying" },
  current: { tone: "good", label: "up to date" },
  unreachable: { tone: "bad", label: "unreachable" },
  waiting: { tone: "busy", label: "waiting" },
  failed: { tone: "bad", label: "failed" },
  paused: { tone: "idle", label: "paused" },
};

/** Loads what a project follows. The data is undefined if it follows nothing. */
export function useGitFollow(project: string): Query<GitFollow | undefined> {
  // Asking for one project that follows nothing would be a failed request at each refresh.
  return useQuery(
    async (signal) => {
      const all = await call("GET /flotilla/v1/git", { signal }).catch(ifNotFound);
      return all?.find((one) => one.project === project);
    },
    { key: project, intervalMs: 3_000 },
  );
}

/** The card of a project that follows a branch. All of the repository's texts are shown as text. */
export function GitCard({ followed }: { readonly followed: GitFollow }): VNode {
  const { url, branch, state, obstacle, deployed, newest, file, isFolder } = followed;
  const link = forgeLink(followed);
  const condition = STATES[state] ?? { tone: "idle", label: state };
  const isReplaced = obstacle?.reason === "manual-change";
  return (
    <article class="card deployment git" aria-label="Git">
      <div>
        <div class="title">
          <h2>Git</h2>
          <Badge {...condition} />
        </div>
        <p class="muted">
          Follows <bdi>{branch ?? "the default branch"}</bdi> of <bdi>{url}</bdi>
        </p>
      </div>
      <dl class="facts">
        <Commit label={isReplaced ? "Last commit from Git" : "Deployed commit"} commit={deployed} />
        {newest?.id !== deployed?.id && <Commit label="Newest commit" commit={newest} />}
      </dl>
      {obstacle && <Obstacle followed={followed} obstacle={obstacle} tone={condition.tone} />}
      <div class="buttons">
        {state !== "paused" && hasRole("deploy") && <CheckButton followed={followed} />}
        {link && (
          <a href={link} target="_blank" rel="noreferrer">
            {isFolder ? (
              "Edit the units"
            ) : (
              <>
                Edit <bdi>{file}</bdi>
              </>
            )}
          </a>
        )}
      </div>
    </article>
  );
}

function Commit(props: { readonly label: string; readonly commit: GitCommit | undefined }): VNode {
  const { label, commit } = props;
  return (
    <div>
      <dt>{label}</dt>
      {commit === undefined ? (
        <dd class="muted">None yet</dd>
      ) : (
        <dd>
          <code title={commit.id}>{commit.id.slice(0, 8)}</code> <bdi>{commit.subject}</bdi>{" "}
          <span class="muted">
            <Ago time={commit.at} />
          </span>
        </dd>
      )}
    </div>
  );
}

function Obstacle(props: {
  readonly followed: GitFollow;
  readonly obstacle: GitObstacle;
  readonly tone: Condition["tone"];
}): VNode {
  const { reason, message, hint, consequences = [] } = props.obstacle;
  const { deployKey } = props.followed;
  return (
    <div class={`note ${props.tone}`} role="status">
      <p>{consequences.length === 0 ? message : "The newest commit waits for your consent:"}</p>
      {consequences.length > 0 && (
        <ul class="plan">
          {consequences.map((one) => (
            <li key={one.name}>
              {one.message} {one.hint && <span class="muted">({one.hint})</span>}
            </li>
          ))}
        </ul>
      )}
      {hint && <p class="muted">Hint: {hint}</p>}
      {reason === "no-access" && deployKey && <p class="code">{deployKey}</p>}
    </div>
  );
}

/** It needs no confirmation, because it deploys nothing that has a consequence. */
function CheckButton({ followed }: { readonly followed: GitFollow }): VNode {
  const [isSending, setSending] = useState(false);
  const [error, setError] = useState<Error | undefined>(undefined);
  const isBusy = isSending || followed.state === "pending" || followed.state === "deploying";

  async function check(): Promise<void> {
    setSending(true);
    setError(undefined);
    try {
      await call("POST /flotilla/v1/git/:name/check", { parameters: { name: followed.project } });
    } catch (cause) {
      setError(cause as Error);
    } finally {
      setSending(false);
      changes.value++;
    }
  }

  return (
    <>
      <button type="button" disabled={isBusy} onClick={check}>
        Check now
      </button>
      {error && <ErrorNote error={error} />}
    </>
  );
}
