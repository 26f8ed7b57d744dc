// A folder of plain units, as a model and as files.

/** One unit. It names only units with a lower rank, so there is no cycle. */
export interface FolderUnit {
  readonly kind: "server" | "job" | "target";
  readonly rank: number;
  readonly version: number;
  readonly isEnabled: boolean;
  /** It fails a second after each start. */
  readonly crashes?: boolean;
  readonly requires: readonly string[];
  readonly wants: readonly string[];
  readonly partOf: readonly string[];
  /** A job may have a timer. */
  readonly timer?: "enabled" | "disabled" | undefined;
}

/** Units by the stem of their file. */
export type Folder = Readonly<Record<string, FolderUnit>>;

export const FOLDER_NAME = "wiki";

const INSTALL = "[Install]\nWantedBy=default.target\n";

export const unitNameOf = (folder: Folder, stem: string) =>
  `${stem}.${folder[stem].kind === "target" ? "target" : "service"}`;

function programOf({ kind, version, crashes }: FolderUnit): string {
  const seconds = kind === "job" || crashes ? 1 : 9_999_999;
  const policy = kind === "job" ? "Type=oneshot" : "Restart=always";
  return `[Service]
${policy}
Environment=SECONDS=${seconds} STATUS=${crashes ? 1 : 0} VERSION=${version}
ExecStart=/bin/sh -c "sleep $SECONDS; exit $STATUS"
`;
}

/** Returns the text of each file, by its name. */
export function folderFiles(folder: Folder): Record<string, string> {
  const files = {};
  for (const [stem, unit] of Object.entries(folder)) {
    const { kind, version, requires, wants, partOf, isEnabled, timer } = unit;
    const links = {
      Requires: requires,
      Wants: wants,
      PartOf: partOf,
      After: [...requires, ...wants],
    };
    const lines = Object.entries(links).flatMap(([key, stems]) =>
      stems.map((other) => `${key}=${unitNameOf(folder, other)}\n`),
    );
    const own = kind === "target" ? `Description=Version ${version}\n` : programOf(unit);
    files[unitNameOf(folder, stem)] = `[Unit]\n${lines.join("")}${own}${isEnabled ? INSTALL : ""}`;
    if (timer === undefined) continue;
    files[`${stem}.timer`] = `[Timer]\nOnCalendar=*:*:0/20\n${timer === "enabled" ? INSTALL : ""}`;
  }
  return files;
}

/** Returns the stems of the units that systemd would start at a boot. */
export function startedIn(folder: Folder): string[] {
  const started = new Set(Object.keys(folder).filter((stem) => folder[stem].isEnabled));
  // The loop also visits the units that it adds.
  for (const stem of started) {
    for (const other of [...folder[stem].requires, ...folder[stem].wants]) started.add(other);
  }
  return [...started];
}
