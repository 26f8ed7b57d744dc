import { unitList } from "../keys/list-types.js";
import { boolean } from "../keys/scalar-types.js";
import { SectionTable } from "../keys/section-table.js";
import { SECTIONS } from "../keys/sections.js";
import { type KeyTable, keys } from "../keys/value-type.js";
import { publishedPortChoices } from "../quadlet/network-types.js";
import { QUADLET_KEYS } from "../quadlet/sections.js";

/** As in Quadlet, a dependency may name a `.container` file. */
const dependencies: typeof unitList = {
  name: unitList.name,
  empty: unitList.empty,
  list: true,
  read: (value, context) =>
    unitList.read(value.replace(/\.container(?=\s|$)/g, ".service"), context),
};

let table: SectionTable | undefined;

/** The sections of a container unit: those of any service, plus [Container] and [Quadlet]. */
export function containerTable(): SectionTable {
  table ??= new SectionTable({
    ...SECTIONS,
    Unit: { keys: withContainerNames(SECTIONS["Unit"]?.keys ?? {}) },
    Container: { keys: containerKeys(), isClosed: true },
    Quadlet: { keys: keys(boolean, "DefaultDependencies"), isClosed: true },
  });
  return table;
}

/** Quadlet's keys, with the additions that Compose files need. */
function containerKeys(): KeyTable {
  const { NetworkAlias, PublishPort } = QUADLET_KEYS.container;
  return {
    ...QUADLET_KEYS.container,
    NetworkLink: NetworkAlias!,
    PublishPort: { ...PublishPort, type: publishedPortChoices },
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
