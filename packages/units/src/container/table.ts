import { unitList } from "../keys/list-types.js";
import { boolean } from "../keys/scalar-types.js";
import { SectionTable } from "../keys/section-table.js";
import { SECTIONS } from "../keys/sections.js";
import { type KeyTable, keys } from "../keys/value-type.js";
import { publishedPortChoices } from "../quadlet/network-types.js";
import { QUADLET_KEYS } from "../quadlet/sections.js";
import { serviceNameOf } from "./names.js";

/** As in Quadlet, a dependency may name a `.container` or `.pod` file. */
const dependencies: typeof unitList = {
  name: unitList.name,
  empty: unitList.empty,
  list: true,
  read: (value, context) => unitList.read(value.replace(/\S+/g, serviceNameOf), context),
};

const tables: { Container?: SectionTable; Pod?: SectionTable } = {};

/** The sections of a container or pod: those of any service, plus its own and [Quadlet]. */
export function containerTable(section: "Container" | "Pod" = "Container"): SectionTable {
  tables[section] ??= new SectionTable({
    ...SECTIONS,
    Unit: { keys: withContainerNames(SECTIONS["Unit"]?.keys ?? {}) },
    [section]: {
      keys: withAdditions(QUADLET_KEYS[section === "Pod" ? "pod" : "container"]),
      isClosed: true,
    },
    Quadlet: { keys: keys(boolean, "DefaultDependencies"), isClosed: true },
  });
  return tables[section];
}

/** Quadlet's keys, with the additions that Compose files need. */
function withAdditions(quadlet: KeyTable): KeyTable {
  const { NetworkAlias, PublishPort } = quadlet;
  return {
    ...quadlet,
    NetworkLink: NetworkAlias!,
    PublishPort: { ...PublishPort!, type: publishedPortChoices },
  };
}

function withContainerNames(unitKeys: KeyTable): KeyTable {
  return Object.fromEntries(
    Object.entries(unitKeys).map(([key, spec]) => [
      key,
      spec.type === unitList ? { ...spec, type: dependencies } : spec,
    ]),
  );
}
