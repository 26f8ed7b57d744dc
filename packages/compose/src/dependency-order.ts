import { ComposeError } from "./errors.js";
import type { Project } from "./model/project.js";

/**
 * Returns the names of a project's services, each after the services that it depends on.
 * Throws a {@link ComposeError} for a cycle, which a project from `loadProject` never has.
 */
export function dependencyOrder({ services, locate }: Project): string[] {
  const dependenciesOf = (name: string): Iterator<string> =>
    Object.keys(services[name]?.depends_on ?? {})
      .filter((other) => Object.hasOwn(services, other))
      .values();
  const done = new Set<string>();
  for (const start of Object.keys(services)) {
    // An explicit stack, because a chain of dependencies can be longer than the call stack.
    const stack = [start];
    const pending = new Map([[start, dependenciesOf(start)]]);
    for (let name = stack.at(-1); name !== undefined; name = stack.at(-1)) {
      const next = pending.get(name)!.next();
      if (next.done) {
        done.add(name);
        pending.delete(stack.pop()!);
      } else if (pending.has(next.value)) {
        const cycle = [...stack.slice(stack.indexOf(next.value)), next.value].join(" -> ");
        throw new ComposeError("cycle", `depends_on forms a cycle: ${cycle}`, {
          location: locate(["services", name, "depends_on", next.value]),
          hint: "remove one dependency; links, volumes_from and service: values also count",
        });
      } else if (!done.has(next.value)) {
        stack.push(next.value);
        pending.set(next.value, dependenciesOf(next.value));
      }
    }
  }
  return [...done];
}
