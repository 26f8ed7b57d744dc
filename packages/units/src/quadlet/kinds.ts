import { unitList, withType } from "../keys/list-types.js";
import { boolean } from "../keys/scalar-types.js";
import { SectionTable } from "../keys/section-table.js";
import { SECTIONS } from "../keys/sections.js";
import { type KeyTable, keys } from "../keys/value-type.js";
import { isValidUnitName } from "../names/unit-name.js";
import { eachWord } from "./podman-value.js";
import { QUADLET_KEYS } from "./sections.js";
import type { QuadletType } from "./types.js";

/** A kind of quadlet file. */
export interface QuadletKind {
  readonly type: QuadletType;
  readonly section: string;
  /** The suffix added to the file's base name to form the service's name, such as `-pod`. */
  readonly suffix: string;
  readonly table: SectionTable;
}

const SUFFIXES: Readonly<Record<QuadletType, string>> = {
  container: "",
  kube: "",
  pod: "-pod",
  volume: "-volume",
  network: "-network",
  image: "-image",
  build: "-build",
  artifact: "-artifact",
};

const QUADLET_NAMES = /(@?)\.(container|pod|volume|network|image|kube|build|artifact)(?=[ \t]|$)/g;

/** Dependencies may name Quadlet files. Podman replaces them with their services' names. */
const quadletList: typeof unitList = {
  ...unitList,
  name: "unit or quadlet names",
  read: (value, context) =>
    unitList.read(
      value.replace(
        QUADLET_NAMES,
        (_, at: string, type: QuadletType) => `${SUFFIXES[type]}${at}.service`,
      ),
      context,
    ),
};

const DEPENDENCIES = keys(
  quadletList,
  `After Before BindsTo Conflicts OnFailure OnSuccess PartOf PropagatesReloadTo PropagatesStopTo
   ReloadPropagatedFrom Requires Requisite StopPropagatedFrom Upholds Wants`,
);

/**
 * Podman creates the links itself without validating the names. systemd then ignores the invalid
 * ones.
 */
const linkedUnits: typeof eachWord = {
  ...eachWord,
  read: (value, context) => {
    const names = eachWord.read(value, context);
    for (const name of names ?? []) {
      if (isValidUnitName(name.replace(/%[A-Za-z]/g, "x"))) continue;
      const message = `${JSON.stringify(name)} is not a unit name: no link to the service is created.`;
      const index = value.indexOf(name);
      const place = index === -1 ? {} : { index, length: name.length };
      context.report({ message, ...withType(name), ...place });
    }
    return names;
  },
};

/** Quadlet's [Install] accepts paths, quotes and UpheldBy=, which systemd 252 lacks. */
const INSTALL: KeyTable = {
  ...SECTIONS["Install"]?.keys,
  ...keys(eachWord, "Alias"),
  ...keys(linkedUnits, "WantedBy RequiredBy UpheldBy"),
};

function kindOf(type: QuadletType): QuadletKind {
  const { Unit, Service } = SECTIONS;
  const section = type.charAt(0).toUpperCase() + type.slice(1);
  const table = new SectionTable({
    Unit: { keys: { ...Unit?.keys, ...DEPENDENCIES } },
    Install: { keys: INSTALL },
    ...(Service ? { Service } : {}),
    Quadlet: { keys: keys(boolean, "DefaultDependencies"), isClosed: true },
    [section]: { keys: QUADLET_KEYS[type], isClosed: true },
  });
  return { type, section, suffix: SUFFIXES[type], table };
}

/** The kinds of Quadlet file, by file name extension. */
export const QUADLET_KINDS: ReadonlyMap<string, QuadletKind> = new Map(
  (Object.keys(QUADLET_KEYS) as QuadletType[]).map((type) => [type, kindOf(type)]),
);
