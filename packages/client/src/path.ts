import type { Route } from "./api/routes.js";

/** Query parameters. Undefined values are omitted. */
export type Query = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

/** Builds a route's path from its `:name` parameters, with a query string of the defined values. */
export function pathOf(
  route: Route,
  parameters: Readonly<Record<string, string>> = {},
  query: Query = {},
): string {
  const pattern = route.slice(route.indexOf(" ") + 1);
  const path = pattern.replaceAll(/:(\w+)/g, (_, name: string) =>
    encodeURIComponent(parameters[name] ?? ""),
  );
  const given = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    for (const each of [value ?? []].flat()) given.append(name, String(each));
  }
  return given.size === 0 ? path : `${path}?${given}`;
}
