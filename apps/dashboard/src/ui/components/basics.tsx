import {
  ChevronLeft,
  CircleAlert,
  CircleCheck,
  CircleMinus,
  CircleX,
  type IconNode,
  Inbox,
} from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api/http.js";
import { ago, logTime } from "../format.js";
import { now } from "../state/browser.js";
import { failure, machineName, nameOf } from "../state/cluster.js";
import { type Condition, compareNames, type Tone } from "../state/model.js";
import { qualified } from "../state/names.js";
import { href } from "../state/route.js";
import type { Query } from "../state/use-query.js";
import { Icon } from "./icon.js";

/** Each tone has its own shape, so that it does not depend on colour. */
const MARKS: Readonly<Record<Tone, IconNode>> = {
  good: CircleCheck,
  busy: CircleAlert,
  bad: CircleX,
  idle: CircleMinus,
};

export function Badge({ tone, label }: Pick<Condition, "tone" | "label">): VNode {
  return (
    <span class={`badge ${tone}`}>
      <Icon of={MARKS[tone]} />
      {label}
    </span>
  );
}

/** Names the project too, unless the link is shown `within` it. */
export function UnitLink(props: {
  readonly name: string;
  readonly within?: string | undefined;
}): VNode {
  return <a href={href("units", props.name)}>{qualified(nameOf(props.name), props.within)}</a>;
}

export function ProjectLink({ name }: { readonly name: string | undefined }): VNode {
  if (name === undefined) return <span class="muted">–</span>;
  return <a href={href("projects", name)}>{name}</a>;
}

export function MachineLink({ id }: { readonly id: string }): VNode {
  return <a href={href("machines", id)}>{machineName(id)}</a>;
}

export function MachineLinks({ ids }: { readonly ids: readonly string[] }): VNode {
  const sorted = [...new Set(ids)].sort((a, b) => compareNames(machineName(a), machineName(b)));
  return <Few items={sorted.map((id) => <MachineLink key={id} id={id} />)} />;
}

/** An image's name without Docker's default registry, as in a Compose file. */
export function ImageName({ name }: { readonly name: string | undefined }): VNode {
  if (name === undefined) return <span class="muted">–</span>;
  return <span title={name}>{name.replace(/^docker\.io\/(library\/)?/, "")}</span>;
}

/** A card of labelled values. Empty ones are left out. */
export function Facts(props: {
  readonly facts: Readonly<Record<string, ComponentChildren>>;
}): VNode {
  const shown = Object.entries(props.facts).filter(([, value]) => value);
  return (
    <dl class="card facts">
      {shown.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Ago({ time }: { readonly time: number | undefined }): VNode {
  if (time === undefined) return <span class="muted">–</span>;
  return <time title={new Date(time).toLocaleString()}>{ago(time, now.value)}</time>;
}

/** The date and time of an entry in a history, which its reader compares with logs. */
export function Moment({ time }: { readonly time: number | undefined }): VNode {
  if (time === undefined) return <span class="muted">–</span>;
  return (
    <time class="moment" dateTime={new Date(time).toISOString()} title={ago(time, now.value)}>
      {logTime(time)}
    </time>
  );
}

/** Returns the first `max` items, and a button that shows the others too. */
export function useFirst<T>(items: readonly T[], max: number): [readonly T[], VNode | undefined] {
  const [showsAll, setShowsAll] = useState(false);
  if (showsAll || items.length <= max) return [items, undefined];
  const button = (
    <button type="button" class="more" onClick={() => setShowsAll(true)}>
      and {items.length - max} more
    </button>
  );
  return [items.slice(0, max), button];
}

/** The first few items with commas, and a button for the others. */
export function Few({ items }: { readonly items: readonly ComponentChildren[] }): VNode {
  const [shown, more] = useFirst(items, 4);
  if (items.length === 0) return <span class="muted">–</span>;
  return (
    <>
      {shown.flatMap((item, i) => (i === 0 ? [item] : [", ", item]))}
      {more && <> {more}</>}
    </>
  );
}

/** Stands in for missing content. A leading `strong` element becomes its title. */
export function Empty(props: {
  readonly icon?: IconNode | undefined;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <div class="card empty">
      <Icon of={props.icon ?? Inbox} />
      <p>{props.children}</p>
    </div>
  );
}

export function Loading(): VNode {
  return (
    <p class="loading" role="status">
      Loading…
    </p>
  );
}

export function ErrorNote({ error }: { readonly error: Error }): VNode {
  return (
    <div class="note bad" role="alert">
      <p>{error.message}</p>
      {error instanceof ApiError && error.hint && <p class="muted">Hint: {error.hint}</p>}
    </div>
  );
}

/** Shows a query's loading state, its error and its last result. */
export function Loaded<T>(props: {
  readonly query: Query<T>;
  /** It covers the page's own note about a lost connection. */
  readonly isModal?: boolean;
  readonly children: (data: T) => ComponentChildren;
}): VNode {
  const { data, error } = props.query;
  return (
    <>
      {error && (props.isModal || !failure.value) && <ErrorNote error={error} />}
      {data === undefined ? !error && <Loading /> : props.children(data)}
    </>
  );
}

export function Section(props: {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <section aria-label={props.title}>
      <div class="section-head">
        <h2>{props.title}</h2>
        {props.aside}
      </div>
      {props.children}
    </section>
  );
}

export function PageHead(props: {
  readonly title: string;
  readonly condition?: Condition;
  /** Follows the title, in place of a condition. */
  readonly status?: ComponentChildren;
  readonly subtitle?: ComponentChildren;
  /** The page above this one. */
  readonly parent?: { readonly label: string; readonly href: string } | undefined;
  /** Buttons. */
  readonly children?: ComponentChildren;
}): VNode {
  useEffect(() => {
    document.title = `${props.title} · Flotilla`;
  }, [props.title]);
  return (
    <div class="page-head">
      {props.parent && (
        <div class="parent">
          <a href={props.parent.href}>
            <Icon of={ChevronLeft} />
            {props.parent.label}
          </a>
        </div>
      )}
      <div>
        <div class="title">
          <h1>{props.title}</h1>
          {props.condition ? <Badge {...props.condition} /> : props.status}
        </div>
        {props.subtitle && <p class="muted">{props.subtitle}</p>}
      </div>
      <div class="buttons">{props.children}</div>
    </div>
  );
}

interface BarProps {
  readonly fraction: number;
  /** By default, a bar that is nearly full is a warning. */
  readonly isFullGood?: boolean | undefined;
}

export function Bar({ fraction, isFullGood }: BarProps): VNode {
  const tone = isFullGood ? "good" : fraction > 0.9 ? "busy" : "";
  return (
    <span class={`bar ${tone}`}>
      <span style={{ width: `${Math.min(100, 100 * fraction)}%` }} />
    </span>
  );
}

export interface Figure {
  readonly value: string;
  readonly note: string;
  readonly tone?: Tone | undefined;
}

/** A figure on a card. With a `fraction`, it has a bar. */
export function Tile(props: Figure & Partial<BarProps> & { readonly label: string }): VNode {
  const { label, value, note, tone, fraction, isFullGood } = props;
  return (
    <div class={`card tile ${tone ?? ""}`}>
      <div class="muted small">{label}</div>
      <div class={fraction === undefined ? "figure" : "figure inline"}>
        <strong>{value}</strong> <span class="muted small">{note}</span>
      </div>
      {fraction !== undefined && <Bar fraction={fraction} isFullGood={isFullGood} />}
    </div>
  );
}
