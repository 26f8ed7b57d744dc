import { below, type Places, readConfigFile, type Section, toSection } from "./files.js";
import { invalid, type Option, type Options, toOptions } from "./options.js";

/** Settings for which a list or mapping is a mistake. Other tools have keys with such values. */
const SCALAR = /^(password|application_credential_.*|auth_url|cacert|verify|insecure|interface)$/;

/** An entry of `clouds.yaml`, merged with its profile, its region's values and `secure.yaml`. */
export interface Cloud {
  /** Names the entry in messages. */
  readonly origin: string;
  readonly options: Options;
}

/** Reads one cloud. Without a name, the files must define exactly one. */
export async function readCloud(
  wanted: { readonly cloud: string | undefined; readonly region: Option | undefined },
  places: Places,
): Promise<Cloud> {
  const files = [await readConfigFile("clouds", places), await readConfigFile("secure", places)];
  const name = chooseCloud(wanted.cloud, files);
  const entries = files.flatMap((file) => below(file, "clouds", name) ?? []);
  const origin = `cloud ${name} in ${(entries[0] ?? files.find(Boolean))?.file}`;

  const own = merge(entries);
  const profile = (own.get("profile") ?? own.get("cloud"))?.value;
  if (profile !== undefined) {
    const shared = below(await readConfigFile("clouds-public", places), "public-clouds", profile);
    if (shared !== undefined) entries.unshift(shared);
    else if (!own.has("auth_url")) {
      throw invalid(
        `${origin}: the profile ${profile} is not in clouds-public.yaml`,
        "vendor profiles are not built in; set auth.auth_url",
      );
    }
  }

  const regions = readRegions(entries);
  const [first] = regions.keys();
  const region = wanted.region ?? merge(entries).get("region_name") ?? { value: first, origin };
  if (region.value === undefined) return { origin, options: merge(entries) };
  if (regions.size > 0 && !regions.has(region.value)) {
    throw invalid(
      `${origin} has no region ${region.value}`,
      `its regions are ${[...regions.keys()].join(", ")}`,
    );
  }
  const options = merge([...entries, regions.get(region.value)]);
  return { origin, options: options.set("region_name", { ...region, value: region.value }) };
}

function chooseCloud(wanted: string | undefined, files: (Section | undefined)[]): string {
  const file = files.find(Boolean)?.file;
  if (file === undefined) {
    throw invalid(
      wanted === undefined
        ? "no OpenStack credentials found"
        : `cannot find the cloud ${wanted}: no clouds.yaml found`,
      "put clouds.yaml into ~/.config/openstack, or set OS_AUTH_URL and the other OS_* variables",
    );
  }
  const names = [
    ...new Set(files.flatMap((each) => [...(below(each, "clouds")?.values.keys() ?? [])])),
  ];
  if (names.length === 0) throw invalid(`${file} defines no cloud below the key "clouds"`);
  const name = wanted ?? (names.length === 1 ? names[0] : undefined);
  if (name !== undefined && names.includes(name)) return name;
  throw invalid(
    name === undefined ? `${file} defines several clouds` : `${file} has no cloud ${name}`,
    `choose one with --os-cloud or OS_CLOUD: ${names.join(", ")}`,
  );
}

/** The regions that the last entry with such a list names, each with its own settings. */
function readRegions(entries: readonly Section[]): Map<string, Section | undefined> {
  const regions = new Map<string, Section | undefined>();
  const entry = entries.findLast(({ values }) => values.get("regions") != null);
  if (entry === undefined) return regions;
  const path = [...entry.path, "regions"];
  for (const [index, item] of [entry.values.get("regions")].flat().entries()) {
    const section =
      typeof item === "string" ? undefined : toSection(entry.file, [...path, `${index}`], item);
    const name = section === undefined ? item : section.values.get("name");
    if (typeof name !== "string") {
      throw invalid(`${entry.file}: ${path.join(".")} has a region without a name`);
    }
    regions.set(name, below(section, "values"));
  }
  return regions;
}

/** Later sections override earlier ones. */
function merge(sections: readonly (Section | undefined)[]): Map<string, Option> {
  return new Map(
    sections
      .flatMap((section) => [section, below(section, "auth")])
      .flatMap((section) => (section === undefined ? [] : [...scalarsOf(section)])),
  );
}

function scalarsOf({ file, path, values }: Section): Options {
  const entries: [string, Option][] = [];
  for (const [key, value] of values) {
    if (typeof key !== "string" || value === null) continue;
    const origin = `${file}: ${[...path, key].join(".")}`;
    if (typeof value === "string") entries.push([key, { value, origin }]);
    else if (SCALAR.test(key) || key === "region_name") {
      throw invalid(`${origin} must be a string`, "put the value in single quotes");
    }
  }
  return toOptions(entries);
}
