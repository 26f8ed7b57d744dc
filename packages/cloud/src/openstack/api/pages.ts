import * as v from "valibot";
import { ProviderError } from "../../providers/provider-error.js";
import { decode } from "./responses.js";
import type { Call, Session } from "./session.js";

const PAGES_MAX = 200;
const LINKS = v.nullish(v.array(v.object({ rel: v.string(), href: v.string() })), []);

/** A paginated collection of Nova, Neutron or Glance. */
export interface Collection extends Omit<Call, "method" | "body"> {
  /** The key of the items in each page. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
}

/** Returns the items of all pages, or rejects. */
export async function listAll<Item extends v.GenericSchema>(
  session: Session,
  { key, query, path, ...call }: Collection,
  item: Item,
): Promise<v.InferOutput<Item>[]> {
  const incomplete = (reason: string) =>
    new ProviderError("unavailable", `cannot ${call.action}: ${reason}`);
  const items: v.InferOutput<Item>[] = [];
  const markers = new Set<string>();
  const search = new URLSearchParams(query);
  while (markers.size < PAGES_MAX) {
    const { status, json } = await session.request(
      { ...call, method: "GET", path: search.size > 0 ? `${path}?${search}` : path },
      search.has("marker") ? [400] : [],
    );
    if (status === 400) throw incomplete("the list changed between two pages");
    const page = Object(json);
    items.push(...decode(call.action, v.array(item), page[key]));

    const links = decode(call.action, LINKS, page[`${key}_links`]);
    const next: unknown = page.next ?? links.find(({ rel }) => rel === "next")?.href;
    if (typeof next !== "string") return items;
    // Only the marker is used: behind a proxy, the link may name a host that must not get the token.
    const marker = new URLSearchParams(next.split("?")[1]).get("marker");
    if (marker === null || markers.has(marker)) throw incomplete("a page has no valid successor");
    markers.add(marker);
    search.set("marker", marker);
  }
  throw incomplete(`there are more than ${PAGES_MAX} pages`);
}
