import { basename, dirname, extname, join, resolve } from "node:path";
import {
  type Diagnostic,
  isQuadletName,
  isValidUnitName,
  loadQuadlet,
  parseUnitFile,
  parseUnitName,
  quadletDropIns,
  serviceNameOf,
  type UnitFile,
  unitDropIns,
} from "@flotilla/units";
import { limitedFileSystem, readUnitText } from "../unit-files/unit-file-limit.js";
import { Draft } from "./draft.js";
import { unitFilesIn } from "./listing.js";

const UNSUPPORTED: Readonly<Record<string, string>> = {
  ".kube": "Write a .pod file and .container files instead.",
  ".build": "Remove it, run flotilla image build -t NAME, and write Image=NAME.",
  ".image": "Remove it, and name the image in Image=.",
  ".artifact": "Remove it, and mount the files with Volume=.",
};

/** The files of a directory, and the names by which units refer to them. */
export class Sources {
  readonly directory: string;
  /** The `.network` and `.volume` files, by file name. */
  readonly resources: Map<string, Draft> = new Map();
  readonly diagnostics: Diagnostic[] = [];
  /** The file name of each unit and template. */
  readonly #files = new Map<string, string>();
  /** The unit that a Quadlet file's name or an alias stands for. */
  readonly #aliases = new Map<string, string>();
  /** The names that stand for a network or a volume in dependencies. */
  readonly #resourceUnits = new Set<string>();

  constructor(directory: string) {
    this.directory = directory;
    for (const file of unitFilesIn(directory)) this.#register(file);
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
    const file = this.#files.get(unit) ?? this.#files.get(template);
    if (file === undefined || !isValidUnitName(unit)) return undefined;

    const dropIns = [
      ...this.#quadletDropIns(withInstance(file, instance)),
      ...this.#read(unitDropIns(unit, resolve(this.directory), limitedFileSystem())),
    ];
    return new Draft(parseUnitName(unit), [parse(join(this.directory, file)), ...dropIns]);
  }

  #register(file: string): void {
    const main = parse(join(this.directory, file));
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
      const dropIns = this.#quadletDropIns(file);
      const draft = new Draft(parseUnitName(unit), [main, ...dropIns]);
      if (isResource) {
        const { diagnostics } = loadQuadlet(file, main, { dropIns });
        this.#registerResource(file, draft, diagnostics);
      } else this.#registerUnit(file, draft);
    }
  }

  #registerResource(file: string, draft: Draft, diagnostics: readonly Diagnostic[]): void {
    // A network must not lose a setting such as Internal= to a typing error.
    for (const diagnostic of diagnostics) {
      const isDropped = diagnostic.code === "bad-value";
      this.diagnostics.push(isDropped ? { ...diagnostic, severity: "error" } : diagnostic);
    }
    const renamed = draft.value(file.endsWith(".volume") ? "Volume" : "Network", "ServiceName");
    this.#resourceUnits.add(renamed ? asService(renamed) : draft.name.name);
    this.resources.set(file, draft);
  }

  #registerUnit(file: string, draft: Draft): void {
    const unit = this.#serviceName(draft);
    const other = this.#files.get(unit);
    if (other !== undefined) {
      draft.refuse(undefined, "duplicate-unit", `${other} also defines ${unit}.`, "Rename one.");
    } else if (isQuadletName(file) && draft.quadletSection === undefined) {
      const section = file.endsWith(".pod") ? "[Pod]" : "[Container]";
      draft.refuse(undefined, "missing-setting", `The file has no ${section}.`, "Add the section.");
    } else {
      this.#files.set(unit, file);
      const aliases = draft.lines("Install", "Alias").flatMap(({ value }) => value.split(/\s+/));
      for (const alias of [file, ...aliases]) this.#aliases.set(alias, unit);
    }
    this.diagnostics.push(...draft.diagnostics);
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

  #quadletDropIns(file: string): UnitFile[] {
    if (!isQuadletName(file)) return [];
    return this.#read(quadletDropIns(file, resolve(this.directory), limitedFileSystem()));
  }

  #read(dropIns: readonly string[]): UnitFile[] {
    return dropIns.map((path) => {
      const file = parse(join(this.directory, basename(dirname(path)), basename(path)));
      // Once appended, such a setting would belong to the previous file's last section.
      const first = file.nodes.find(({ kind }) => kind !== "blank" && kind !== "comment");
      if (first !== undefined && first.kind !== "section") {
        this.#refuse(file, "The drop-in does not begin with a section.", "Add one, as [Service].");
      }
      return file;
    });
  }

  #refuse(source: UnitFile, message: string, hint: string): void {
    const start = source.position(0);
    const place = { file: source.file, span: { start, end: start } };
    this.diagnostics.push({ severity: "error", code: "bad-file", message, hint, ...place });
  }
}

/** Another editor or checkout must not make a new version of a unit. */
function parse(path: string): UnitFile {
  const text = readUnitText(path).replace(/^\uFEFF/, "");
  return parseUnitFile(text.replaceAll(/\r\n?/g, "\n"), { file: path });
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
