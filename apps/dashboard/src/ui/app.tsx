import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { ActionDialog } from "./actions/dialog.js";
import { logOut, token } from "./api/session.js";
import { Badge, Loading } from "./components/basics.js";
import { AlertsPage } from "./pages/alerts.js";
import { BackupsPage } from "./pages/backups.js";
import { ImageUpdatesPage } from "./pages/image-updates/index.js";
import { AuditPage, EventsPage, ProjectsPage, UnitsPage } from "./pages/lists.js";
import { Login } from "./pages/login.js";
import { MachinePage } from "./pages/machine.js";
import { MachinesPage } from "./pages/machines.js";
import { NotFound } from "./pages/not-found.js";
import { Overview } from "./pages/overview/index.js";
import { ProjectPage } from "./pages/project/index.js";
import { ImagesPage, SecretsPage, VolumesPage } from "./pages/resources.js";
import { UnitPage } from "./pages/workload/index.js";
import { isVisible, theme, toggleTheme } from "./state/browser.js";
import {
  caller,
  failure,
  followCluster,
  forgetCluster,
  isStreaming,
  unitNoun,
  units,
} from "./state/cluster.js";
import { href, route } from "./state/route.js";

/** The pages of the navigation, by the first part of their path. */
const PAGES: ReadonlyMap<string, { readonly label: string; readonly Page: () => VNode }> = new Map([
  ["", { label: "Overview", Page: Overview }],
  ["projects", { label: "Projects", Page: ProjectsPage }],
  ["updates", { label: "Updates", Page: ImageUpdatesPage }],
  ["units", { label: "Units", Page: UnitsPage }],
  ["machines", { label: "Machines", Page: MachinesPage }],
  ["images", { label: "Images", Page: ImagesPage }],
  ["volumes", { label: "Volumes", Page: VolumesPage }],
  ["backups", { label: "Backups", Page: BackupsPage }],
  ["secrets", { label: "Secrets", Page: SecretsPage }],
  ["alerts", { label: "Alerts", Page: AlertsPage }],
  ["events", { label: "Events", Page: EventsPage }],
  ["audit", { label: "Audit", Page: AuditPage }],
]);

export function App(): VNode {
  return token.value === undefined ? <Login /> : <Shell key={token.value} />;
}

function Shell(): VNode {
  const visible = isVisible.value;
  const main = useRef<HTMLElement>(null);
  const [first = "", name] = route.value.path;
  // Links of earlier releases say "applications".
  const section = first === "applications" ? "projects" : first;
  const page = `${section}/${name}`;
  const shownPage = useRef(page);

  useEffect(() => forgetCluster, []);
  useEffect(() => {
    if (!visible) return;
    const stop = new AbortController();
    followCluster(stop.signal);
    return () => stop.abort();
  }, [visible]);
  useEffect(() => {
    if (shownPage.current === page) return;
    shownPage.current = page;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [page]);
  useEffect(() => {
    addEventListener("keydown", focusSearch);
    return () => removeEventListener("keydown", focusSearch);
  }, []);

  return (
    <>
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <header>
        <a class="brand" href={href()}>
          Flotilla
        </a>
        <nav aria-label="Main">
          {[...PAGES].map(([path, { label }]) => (
            <a key={path} href={href(path)} aria-current={path === section ? "page" : undefined}>
              {path === "units" ? `${unitNoun.value}s` : label}
            </a>
          ))}
        </nav>
        <div class="buttons">
          <Connection />
          <span class="muted role" title={caller.value?.name}>
            {caller.value && `Role: ${caller.value.role}`}
            {caller.value?.project && ` in ${caller.value.project}`}
          </span>
          <button type="button" class="plain" onClick={toggleTheme}>
            {theme.value === "dark" ? "Light" : "Dark"} theme
          </button>
          <button type="button" class="plain" onClick={() => logOut()}>
            Log out
          </button>
        </div>
      </header>
      <main ref={main} tabIndex={-1} key={page} class="stack">
        {failure.value && (
          <p class="note bad" role="alert">
            <strong>Disconnected; retrying.</strong>{" "}
            {units.value && "This page shows the last known state. "}
            Cause: {failure.value.message}
          </p>
        )}
        {units.value ? <Content section={section} name={name} /> : !failure.value && <Loading />}
      </main>
      <ActionDialog />
    </>
  );
}

function Content({
  section,
  name,
}: {
  readonly section: string;
  readonly name: string | undefined;
}): VNode {
  if (name !== undefined && section === "units") return <UnitPage name={name} />;
  if (name !== undefined && section === "projects") return <ProjectPage name={name} />;
  if (name !== undefined && section === "machines") return <MachinePage id={name} />;
  const Page = PAGES.get(section)?.Page;
  return Page ? <Page /> : <NotFound what="This page" />;
}

function Connection(): VNode {
  if (failure.value) return <Badge tone="bad" label="offline" />;
  return isStreaming.value ? (
    <Badge tone="good" label="live" />
  ) : (
    <Badge tone="busy" label="connecting" />
  );
}

function focusSearch(event: KeyboardEvent): void {
  if (event.key !== "/" || (event.target as Element).matches("input, textarea")) return;
  const input = document.querySelector<HTMLInputElement>("input[type=search]");
  if (input === null) return;
  event.preventDefault();
  input.focus();
}
