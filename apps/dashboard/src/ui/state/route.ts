import { type Signal, signal } from "@preact/signals";

/** The parsed fragment, such as `#/units/web@1.service/logs?q=error`. */
export interface Location {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

function read(): Location {
  const [path = "", query = ""] = location.hash.startsWith("#/") ? location.hash.split("?") : [];
  const decode = (part: string): string => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  };
  return {
    path: path.split("/").slice(1).filter(Boolean).map(decode),
    query: new URLSearchParams(query),
  };
}

export const route: Signal<Location> = signal(read());
addEventListener("hashchange", () => {
  route.value = read();
});

export function href(...path: readonly string[]): string {
  return `#/${path.map((part) => encodeURIComponent(part).replaceAll("%40", "@")).join("/")}`;
}

/** Keeps a filter in the address, so that a link shows the same view. An empty value removes it. */
export function setQuery(name: string, value: string): void {
  const query = new URLSearchParams(route.value.query);
  if (value === "") query.delete(name);
  else query.set(name, value);
  history.replaceState(null, "", href(...route.value.path) + (query.size > 0 ? `?${query}` : ""));
  route.value = read();
}

/** The address of the present view, with these values in its query. */
export function hrefWith(values: Readonly<Record<string, string>>): string {
  const { path, query } = route.value;
  return `${href(...path)}?${new URLSearchParams({ ...Object.fromEntries(query), ...values })}`;
}
