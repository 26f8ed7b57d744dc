import type { ProjectRevision, ServiceChange, SettingChange } from "@flotilla/client";
import type { VNode } from "preact";
import { call, ifNotFound } from "../../api/http.js";
import { Badge, Empty, Loaded, Section } from "../../components/basics.js";
import { hasRole } from "../../state/cluster.js";
import { settingName } from "../../state/resource-names.js";
import { route, setQuery } from "../../state/route.js";
import { useQuery } from "../../state/use-query.js";
import { FileChanges } from "./files.js";

const TONES = { added: "good", removed: "bad", changed: "busy" } as const;

/** The difference between the two revisions that the address names. By default, the last change. */
export function RevisionChanges(props: {
  readonly project: string;
  readonly service: string | undefined;
  /** Oldest first, and at least one. */
  readonly revisions: readonly ProjectRevision[];
}): VNode {
  const { project, service, revisions } = props;
  const numbers = revisions.map(({ revision }) => revision);
  const chosen = (name: string, among: readonly number[]): number | undefined =>
    among.find((number) => `${number}` === route.value.query.get(name));
  const last = revisions.findLast(({ changed }) => !service || changed.includes(service));
  const to = chosen("to", numbers) ?? last?.revision ?? numbers.at(-1)!;
  const from = chosen("from", [0, ...numbers]) ?? numbers.findLast((number) => number < to) ?? 0;
  const query = useQuery(
    async (signal) => {
      const input = { parameters: { name: project }, query: { from, to }, signal };
      return (
        (await call("GET /flotilla/v1/projects/:name/changes", input).catch(ifNotFound)) ?? null
      );
    },
    { key: `${from} ${to}`, intervalMs: 60_000, onChange: false },
  );
  const choice = (name: "from" | "to", value: number, among: readonly number[]): VNode => (
    <label>
      {name === "from" ? "From" : "To"}{" "}
      <select value={value} onChange={({ currentTarget }) => setQuery(name, currentTarget.value)}>
        {among.toReversed().map((number) => (
          <option key={number} value={number}>
            {number === 0 ? "nothing" : `revision ${number}`}
          </option>
        ))}
      </select>
    </label>
  );
  const choices = (
    <div class="toolbar">
      {choice("from", from, [0, ...numbers])}
      {choice("to", to, numbers)}
    </div>
  );
  return (
    <Section title="Difference" aside={choices}>
      {service === undefined && hasRole("admin") && (
        <>
          <h3>Files</h3>
          <FileChanges {...{ project, from, to }} />
          <h3>Services</h3>
        </>
      )}
      <Loaded query={query}>
        {(changes) => {
          if (changes === null) return <Empty>This machine cannot compare these revisions.</Empty>;
          const shown = changes.services.filter((one) => !service || one.service === service);
          if (shown.length === 0) return <Empty>These revisions have the same settings.</Empty>;
          return shown.map((one) => <Service key={one.service} {...one} />);
        }}
      </Loaded>
    </Section>
  );
}

function Service({ service, change, settings }: ServiceChange): VNode {
  return (
    <details class="card changes" open={change === "changed"}>
      <summary>
        <strong>{service}</strong> <Badge tone={TONES[change]} label={change} />
      </summary>
      <dl>
        {settings.map((setting) => (
          <Setting key={setting.key} setting={setting} />
        ))}
      </dl>
    </details>
  );
}

function Setting({ setting: { key, before, after } }: { readonly setting: SettingChange }): VNode {
  return (
    <div>
      <dt title={key}>{settingName(key)}</dt>
      <dd class="code">
        {before.map((value, i) => (
          <del key={i} class="removed">
            − {value}
          </del>
        ))}
        {after.map((value, i) => (
          <ins key={i} class="added">
            + {value}
          </ins>
        ))}
      </dd>
    </div>
  );
}
