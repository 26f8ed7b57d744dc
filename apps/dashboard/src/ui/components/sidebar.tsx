import {
  Archive,
  Boxes,
  CircleArrowUp,
  type IconNode,
  LogOut,
  Moon,
  Network,
  Server,
  Sun,
} from "lucide";
import type { VNode } from "preact";
import { logOut } from "../api/session.js";
import { theme, toggleTheme } from "../state/browser.js";
import {
  caller,
  failure,
  isSingleServer,
  isStreaming,
  nameOf,
  unitNoun,
  units,
} from "../state/cluster.js";
import { href } from "../state/route.js";
import { Icon, IconButton } from "./icon.js";
import { LinkRow } from "./link-row.js";

interface Props {
  /** The first part of the page's path. */
  readonly section: string;
  /** The second part. */
  readonly name: string | undefined;
}

/** The navigation and the session. On a phone, its parts become bars at the top and the bottom. */
export function Sidebar({ section, name }: Props): VNode {
  const isCluster = units.value !== undefined && !isSingleServer.value;
  const serverLabel = isCluster ? "Cluster" : "Server";
  const destinations: readonly (readonly [string, string, IconNode])[] = [
    ["projects", "Projects", Boxes],
    ["updates", "Updates", CircleArrowUp],
    ["backups", "Backups", Archive],
    ["server", serverLabel, isCluster ? Network : Server],
  ];
  const serverPages = new Map([
    ["server", "Overview"],
    ...(isCluster ? [["machines", "Machines"] as const] : []),
    ["units", `${unitNoun.value}s`],
    ["images", "Images"],
    ["volumes", "Volumes"],
    ["secrets", "Secrets"],
    ["alerts", "Alerts"],
    ["events", "Events"],
    ["audit", "Audit"],
  ]);
  const isOfProject = section === "units" && name !== undefined && nameOf(name).project;
  const page = isOfProject ? "projects" : section;
  const destination = serverPages.has(page) ? "server" : page;

  return (
    <header class="sidebar">
      <a class="brand" href={href()}>
        Flotilla
      </a>
      <nav class="destinations" aria-label="Main">
        {destinations.map(([path, label, icon]) => (
          <a key={path} href={href(path)} aria-current={path === destination || undefined}>
            <Icon of={icon} />
            {label}
          </a>
        ))}
      </nav>
      {destination === "server" && (
        <LinkRow class="subpages" label={serverLabel} current={page}>
          {[...serverPages].map(([path, label]) => (
            <a key={path} href={href(path)} aria-current={path === page ? "page" : undefined}>
              {label}
            </a>
          ))}
        </LinkRow>
      )}
      <Session />
    </header>
  );
}

function Session(): VNode {
  const isDark = theme.value === "dark";
  return (
    <div class="session">
      <div>
        <Connection />
        <div class="muted role" title={caller.value?.name}>
          {caller.value && `Role: ${caller.value.role}`}
          {caller.value?.project && ` in ${caller.value.project}`}
        </div>
      </div>
      <IconButton
        icon={isDark ? Sun : Moon}
        label={isDark ? "Light theme" : "Dark theme"}
        onClick={toggleTheme}
      />
      <IconButton icon={LogOut} label="Log out" onClick={() => logOut()} />
    </div>
  );
}

function Connection(): VNode {
  if (failure.value) return <div class="connection bad">Offline</div>;
  if (!isStreaming.value) return <div class="connection busy">Connecting</div>;
  return <div class="connection good">Live</div>;
}
