import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { ActionDialog } from "./actions/dialog.js";
import { token } from "./api/session.js";
import { Loading } from "./components/basics.js";
import { Sidebar } from "./components/sidebar.js";
import { AlertsPage } from "./pages/alerts.js";
import { BackupsPage } from "./pages/backups.js";
import { ImageUpdatesPage } from "./pages/image-updates/index.js";
import { AuditPage, EventsPage, UnitsPage } from "./pages/lists.js";
import { Login } from "./pages/login.js";
import { MachinePage } from "./pages/machine.js";
import { MachinesPage } from "./pages/machines.js";
import { NotFound } from "./pages/not-found.js";
import { ClusterOverview } from "./pages/overview/index.js";
import { ProjectPage } from "./pages/project/index.js";
import { ProjectsPage } from "./pages/projects.js";
import { ImagesPage, SecretsPage, VolumesPage } from "./pages/resources.js";
import { ServerPage } from "./pages/server.js";
import { UnitPage } from "./pages/workload/index.js";
import { isVisible } from "./state/browser.js";
import {
  failure,
  followCluster,
  forgetCluster,
  isLimited,
  isSingleServer,
  units,
} from "./state/cluster.js";
import { route } from "./state/route.js";

/** The pages whose path has one part. */
const PAGES: ReadonlyMap<string, () => VNode> = new Map([
  ["projects", ProjectsPage],
  ["updates", ImageUpdatesPage],
  ["backups", BackupsPage],
  ["server", () => (isSingleServer.value ? <ServerPage /> : <ClusterOverview />)],
  ["machines", MachinesPage],
  ["units", UnitsPage],
  ["images", ImagesPage],
  ["volumes", VolumesPage],
  ["secrets", SecretsPage],
  ["alerts", AlertsPage],
  ["events", EventsPage],
  ["audit", AuditPage],
]);

export function App(): VNode {
  return token.value === undefined ? <Login /> : <Shell key={token.value} />;
}

function Shell(): VNode {
  const visible = isVisible.value;
  const main = useRef<HTMLElement>(null);
  const [first = "", name] = route.value.path;
  const section = sectionOf(first);
  const page = `${first}/${name}`;
  const shownPage = useRef(page);

  useLayoutEffect(() => forgetCluster, []);
  // An ordinary effect would send the first requests only after the first paint.
  useLayoutEffect(() => {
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
      <Sidebar section={section} name={name} />
      <main ref={main} tabIndex={-1} key={page} class="stack">
        {failure.value && (
          <p class="note bad" role="alert">
            <strong>Disconnected; retrying.</strong>{" "}
            {units.value && "This page shows the last known state."}
            <br />
            {failure.value.message}
          </p>
        )}
        {units.value ? <Content section={section} name={name} /> : !failure.value && <Loading />}
      </main>
      <ActionDialog />
    </>
  );
}

/** Resolves the first part of a path to a key of {@link PAGES}, if it is another name for one. */
function sectionOf(first: string): string {
  if (first === "machines" && isSingleServer.value) return "server";
  if (first !== "" || units.value === undefined) return first;
  return isSingleServer.value || isLimited() ? "projects" : "server";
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
  if (name !== undefined && ["machines", "server"].includes(section))
    return <MachinePage id={name} />;
  const Page = PAGES.get(section);
  return Page ? <Page /> : <NotFound what="This page" />;
}

function focusSearch(event: KeyboardEvent): void {
  if (event.key !== "/" || (event.target as Element).matches("input, textarea")) return;
  const input = document.querySelector<HTMLInputElement>("input[type=search]");
  if (input === null) return;
  event.preventDefault();
  input.focus();
}
