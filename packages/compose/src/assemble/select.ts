import { entriesAt, itemsAt, type Node, textAt } from "../document/node.js";
import { ComposeError } from "../errors.js";
import { suggest } from "../suggest.js";

/** Returns the profiles that a service declares. */
export function profilesOf(service: Node | undefined): string[] {
  return itemsAt(service, "profiles").map((item) => textAt(item) ?? "");
}

/**
 * Returns the names of the services that `profiles` enable. If `requested` is not empty, their
 * profiles are enabled too, and the result has only them and their dependencies.
 */
export function selectServices(
  services: ReadonlyMap<string, Node>,
  profiles: readonly string[],
  requested: readonly string[],
): Set<string> {
  const active = new Set(profiles);
  const isEnabled = (name: string): boolean => {
    const own = profilesOf(services.get(name));
    return own.length === 0 || active.has("*") || own.some((profile) => active.has(profile));
  };
  for (const name of requested) {
    if (services.has(name)) continue;
    throw new ComposeError("invalid-argument", `the project has no service "${name}"`, {
      hint: suggest(name, services.keys(), `its services are ${[...services.keys()].join(", ")}`),
    });
  }
  for (const name of requested.filter((each) => !isEnabled(each))) {
    for (const profile of profilesOf(services.get(name))) active.add(profile);
  }

  const selected = new Set(
    requested.length > 0 ? requested : [...services.keys()].filter(isEnabled),
  );
  // The loop also visits the names that it adds.
  for (const name of selected) {
    const dependencies = entriesAt(services.get(name), "depends_on");
    for (const [other, dependency] of dependencies) {
      const fail = (problem: string, hint: string): ComposeError =>
        new ComposeError("undefined-reference", `service ${name} depends on ${problem}`, {
          location: dependency.at,
          hint,
        });
      if (!services.has(other)) {
        throw fail(
          `undefined service "${other}"`,
          suggest(other, services.keys(), "define the service"),
        );
      }
      if (isEnabled(other)) selected.add(other);
      else if (textAt(dependency, "required") !== "false") {
        const [profile] = profilesOf(services.get(other));
        const hint = `add --profile ${profile}, or set "required: false" on the dependency`;
        throw fail(`${other}, whose profile is not enabled`, hint);
      } else if (requested.length > 0) dependencies.delete(other);
    }
  }
  return selected;
}
