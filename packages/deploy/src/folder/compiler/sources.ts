import { basename, dirname, extname, join, relative } from "node:path";
import {
  type Diagnostic,
  isValidUnitName,
  loadQuadlet,
  parseUnitFile,
  parseUnitName,
  quadletDropIns,
  serviceNameOf,
  type UnitFile,
} from "@flotilla/units";
import { isQuadletName, unitDropIns } from "@flotilla/units/internal";
import { Draft, fileDiagnostic } from "./draft.js";
import { entriesOf, readPlainText, textOf, unitFilesIn } from "./listing.js";
import { dropInsAmong } from "./tree/drop-ins.js";
import { type Definition, ManagerEnvironment } from "./tree/environment-d.js";
import { contains, lineageOf, type Tree } from "./tree/tree.js";

const UNSUPPORTED: Readonly<Record<string, string>> = {
  ".kube": "Write a .pod file and .container files instead.",
  ".build": "Remove it, run flotilla image build -t NAME, and write Image=NAME.",
  ".image": "Remove it, and name the image in Image=.",
  ".artifact": "Remove it, and mount the files with Volume=.",
};

const RESOURCE_FILE = /^[^.].*\.(?:network|volume)$/;

/** The `.network` and `.volume` files of a tree that lie outside the folder. */
export interface SharedResources {
  /** Those of the directories that contain the folder, the nearest first. */
  readonly above: readonly Draft[];
  readonly beside: readonly Draft[];
}

/** The files of a folder and its tree, and the names by which units refer to them. */
export class Sources {
  readonly tree: Tree;
  /** The folder's own `.network` and `.volume` files, by file name. */
  readonly resources: Map<string, Draft> = new Map();
  /** The paths of the files that have gone into the folder so far. */
  readonly usedFiles: Set<string> = new Set();
  readonly #diagnostics: Diagnostic[] = [];
  readonly #environment: ManagerEnvironment;
  readonly #shared: SharedResources;
  readonly #usedResources = new Set<Draft>();
  /** The directories that Podman would search for the drop-ins of every unit, and that have any. */
  readonly #dropInHolders: readonly string[];
  /** The path of each unit's and template's file. */
  readonly #files = new Map<string, string>();
  /** The unit that a Quadlet file's name or an alias stands for. */
  readonly #aliases = new Map<string, string>();
  /** The names that stand for a network or a volume in dependencies. */
  readonly #resourceUnits = new Set<string>();

  constructor(tree: Tree) {
    this.tree = tree;
    this.#environment = new ManagerEnvironment(tree);
    this.#dropInHolders = [...tree.own, ...tree.others]
      .filter((path) => contains(tree.podmanRoot ?? tree.directory, path))
      .filter((path) => entriesOf(path).some((entry) => entry.endsWith(".d")));

    const paths = tree.own.flatMap((path) => unitFilesIn(path).map((file) => join(path, file)));
    for (const path of paths) if (!this.#isOverridden(path, paths)) this.#register(path);
    this.#shared = {
      above: tree.above.toReversed().flatMap((path) => this.#findResources(path)),
      beside: tree.others.flatMap((path) => this.#findResources(path)),
    };
  }

  /** Returns the faults of the files that have been used so far, except those of the units' drafts. */
  problems(): Diagnostic[] {
    const ofResources = [...this.#usedResources].flatMap((draft) => draft.diagnostics);
    return [...this.#diagnostics, ...ofResources, ...this.#environment.diagnostics];
  }

  sharedResources(): SharedResources {
    return this.#shared;
  }

  /** Makes a `.network` or `.volume` file a part of the folder, so that its faults are reported. */
  useResource(draft: Draft): void {
    if (this.#usedResources.has(draft)) return;
    this.#usedResources.add(draft);

    const file = basename(draft.path);
    const dropIns = this.#quadletDropIns(file, dirname(draft.path));
    // A network must not lose a setting such as Internal= to a typing error.
    for (const diagnostic of loadQuadlet(file, this.#parse(draft.path), { dropIns }).diagnostics) {
      const isDropped = diagnostic.code === "bad-value";
      this.#diagnostics.push(isDropped ? { ...diagnostic, severity: "error" } : diagnostic);
    }
  }

  /** Returns a variable of `environment.d`, for a unit in `directory`. */
  variable(name: string, directory: string): Definition | undefined {
    const definition = this.#environment.find(name, directory);
    for (const file of definition?.files ?? []) this.usedFiles.add(file);
    return definition;
  }

  /** Lists the units and templates that have a file. */
  names(): string[] {
    return [...this.#files.keys()];
  }

  /** Returns the unit that a word of a dependency means. It may have specifiers in its instance. */
  unitOf(word: string): string {
    const [template, instance] = splitInstance(word);
    const ofTemplate = this.#aliases.get(template);
    const alias = this.#aliases.get(word) ?? (ofTemplate && withInstance(ofTemplate, instance));
    return alias ?? serviceNameOf(word);
  }

  /** Tells whether a word of a dependency means a network or a volume. These need no unit in a cluster. */
  isResource(word: string): boolean {
    return /\.(?:network|volume)$/.test(word) || this.#resourceUnits.has(splitInstance(word)[0]);
  }

  /** Reads a unit from its own file or from its template's. Returns undefined if it has neither. */
  open(unit: string): Draft | undefined {
    const [template, instance] = splitInstance(unit);
    const path = this.#files.get(unit) ?? this.#files.get(template);
    if (path === undefined || !isValidUnitName(unit)) return undefined;

    const directory = dirname(path);
    const dropIns = [
      ...this.#quadletDropIns(withInstance(basename(path), instance), directory),
      ...this.#read(dropInsAmong(lineageOf(this.tree, directory), unit, unitDropIns)),
    ];
    return new Draft(parseUnitName(unit), [this.#parse(path), ...dropIns]);
  }

  /** As in Podman, a file overrides those of its name further down, such as a copy in `old/`. */
  #isOverridden(path: string, all: readonly string[]): boolean {
    const first = all.find(
      (other) => basename(other) === basename(path) && contains(dirname(other), path),
    );
    if (first === undefined || first === path) return false;

    const message = `The file is not read, because ${first} has the same name.`;
    const problem = { code: "unread-file", message, hint: "Rename or remove one of them." };
    if (textOf(first) !== textOf(path))
      this.#diagnostics.push(fileDiagnostic("warning", path, problem));
    return true;
  }

  #register(path: string): void {
    const file = basename(path);
    const main = this.#parse(path);
    // An empty file masks a unit. For a network or a volume, it only lacks settings.
    const isResource = this.isResource(file) && isQuadletName(file);
    if (main.text === "" && !isResource) return;

    const unit = isResource ? resourceUnitOf(file) : serviceNameOf(file);
    const hint = UNSUPPORTED[extname(file)];
    if (hint !== undefined) {
      this.#refuse(main, `${extname(file)} files are not supported.`, hint);
    } else if (!isValidUnitName(unit)) {
      this.#refuse(main, "This is not a unit's name.", "Use letters, digits and :_.-@.");
    } else {
      const dropIns = this.#quadletDropIns(file, dirname(path));
      const draft = new Draft(parseUnitName(unit), [main, ...dropIns]);
      if (isResource) this.#registerResource(file, draft);
      else this.#registerUnit(file, draft);
    }
  }

  #registerResource(file: string, draft: Draft): void {
    this.useResource(draft);
    this.#resourceUnits.add(unitOfResource(draft));
    const other = this.resources.get(file);
    if (other === undefined) {
      this.resources.set(file, draft);
    } else if (file.endsWith(".volume")) {
      const message = `${other.path} has the same name, so their containers would use the same data.`;
      draft.refuse(
        undefined,
        "duplicate-unit",
        message,
        "Rename one, or remove it to share the data.",
      );
    } else if (!hasSameSettings(draft, other)) {
      const message = `${other.path} defines this network differently.`;
      draft.refuse(undefined, "duplicate-unit", message, "Rename or remove one.");
    }
  }

  /** Reads the resources of a directory outside the folder. Their faults matter only once they are used. */
  #findResources(directory: string): Draft[] {
    const files = entriesOf(directory).filter((file) => RESOURCE_FILE.test(file));
    return files.flatMap((file) => {
      const unit = resourceUnitOf(file);
      const path = join(directory, file);
      if (!isValidUnitName(unit) || textOf(path) === undefined) return [];

      const peek = (one: string): UnitFile => parseUnitFile(textOf(one) ?? "", { file: one });
      const dropIns = dropInsAmong(lineageOf(this.tree, directory), file, quadletDropIns);
      const draft = new Draft(parseUnitName(unit), [peek(path), ...dropIns.map(peek)]);
      if (!this.#files.has(unitOfResource(draft))) this.#resourceUnits.add(unitOfResource(draft));
      return draft;
    });
  }

  #registerUnit(file: string, draft: Draft): void {
    const unit = this.#serviceName(draft);
    const other = this.#files.get(unit);
    if (other !== undefined) {
      const shown = relative(this.tree.directory, other);
      draft.refuse(undefined, "duplicate-unit", `${shown} also defines ${unit}.`, "Rename one.");
    } else if (isQuadletName(file) && draft.quadletSection === undefined) {
      const section = file.endsWith(".pod") ? "[Pod]" : "[Container]";
      draft.refuse(undefined, "missing-setting", `The file has no ${section}.`, "Add the section.");
    } else {
      this.#files.set(unit, draft.path);
      const aliases = draft.lines("Install", "Alias").flatMap(({ value }) => value.split(/\s+/));
      for (const alias of [file, ...aliases]) this.#aliases.set(alias, unit);
    }
    this.#diagnostics.push(...draft.diagnostics);
  }

  /** Applies ServiceName=. The cluster knows a pod by the end of its name, so a pod only gets an alias. */
  #serviceName(draft: Draft): string {
    const { name, isTemplate } = draft.name;
    const section = draft.quadletSection ?? "Container";
    const given = draft.value(section, "ServiceName");
    if (given === undefined) return name;

    const line = draft.lines(section, "ServiceName").at(-1);
    const renamed = asService(given);
    if (!isValidUnitName(renamed) || parseUnitName(renamed).isTemplate !== isTemplate) {
      const hint = "Use letters, digits and :_.-, and end the name of a template with @.";
      draft.refuse(line, "invalid-name", `${renamed} cannot be the name of this unit.`, hint);
      return name;
    }
    if (section === "Container" || renamed === name) return renamed;

    this.#aliases.set(renamed, name);
    const message = `Only the folder's units know this pod as ${renamed}.`;
    draft.warn(line, "ignored-key", message, `In commands, name it ${name}.`);
    return name;
  }

  #quadletDropIns(file: string, directory: string): UnitFile[] {
    if (!isQuadletName(file)) return [];
    const lineage = lineageOf(this.tree, directory);

    // Podman would also apply one application's container.d to all the others.
    const elsewhere = this.#dropInHolders.filter((path) => !contains(path, directory));
    for (const path of dropInsAmong(elsewhere, file, quadletDropIns)) {
      const message = "Unlike under Podman, this drop-in applies only in and below its directory.";
      const hint = `If it is also meant for ${directory}, move it to a directory above both.`;
      this.#diagnostics.push(
        fileDiagnostic("warning", path, { code: "unread-file", message, hint }),
      );
    }
    return this.#read(dropInsAmong(lineage, file, quadletDropIns));
  }

  #read(dropIns: readonly string[]): UnitFile[] {
    return dropIns.map((path) => {
      const file = this.#parse(path);
      // Once appended, such a setting would belong to the previous file's last section.
      const first = file.nodes.find(({ kind }) => kind !== "blank" && kind !== "comment");
      if (first !== undefined && first.kind !== "section") {
        this.#refuse(file, "The drop-in does not begin with a section.", "Add one, as [Service].");
      }
      return file;
    });
  }

  #parse(path: string): UnitFile {
    this.usedFiles.add(path);
    return parseUnitFile(readPlainText(path), { file: path });
  }

  #refuse({ file }: UnitFile, message: string, hint: string): void {
    this.#diagnostics.push(fileDiagnostic("error", file, { code: "bad-file", message, hint }));
  }
}

/** Tells whether two `.network` or `.volume` files define the same, whatever their comments and labels. */
export function hasSameSettings(one: Draft, other: Draft): boolean {
  const settingsOf = (draft: Draft): string =>
    [...draft.lines("Network"), ...draft.lines("Volume")]
      .filter(({ key }) => key !== "Label")
      .map(({ key, value }) => `${key}=${value}`)
      .sort()
      .join("\n");
  return settingsOf(one) === settingsOf(other);
}

/** Returns the name that stands for a network or a volume in dependencies. */
function unitOfResource(draft: Draft): string {
  const renamed = draft.value(draft.path.endsWith(".volume") ? "Volume" : "Network", "ServiceName");
  return renamed ? asService(renamed) : draft.name.name;
}

function asService(name: string): string {
  return name.endsWith(".service") ? name : `${name}.service`;
}

/** Quadlet makes `data-volume.service` from `data.volume`. */
function resourceUnitOf(file: string): string {
  return file.replace(/^([^@]*)(@.*)?\.(\w+)$/, "$1-$3$2.service");
}

/** Splits `web@1.pod` into `web@.pod` and `1`. A name without an instance stays whole. */
export function splitInstance(name: string): [template: string, instance: string] {
  const [, prefix, instance = "", type] = /^([^@]*@)(.*)(\.\w+)$/.exec(name) ?? [];
  return [prefix === undefined ? name : `${prefix}${type}`, instance];
}

/** Gives a template's name an instance, and returns any other name unchanged. */
export function withInstance(name: string, instance: string): string {
  return name.replace(/^[^@]*@(?=\.\w+$)/, (prefix) => prefix + instance);
}
