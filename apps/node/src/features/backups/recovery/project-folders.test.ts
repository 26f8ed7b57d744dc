import { expect, it } from "vitest";
import { sourceNotes } from "./project-folders.js";

it.for([
  ["/srv/shop", "/srv/shop/config/app.yml", "/srv/shop"],
  ["/srv/shop", "/srv/shop", "/srv/shop"],
  ["/home/me/shop", "/srv/shop/data", "./shop"],
  ["/srv/shop", "/srv/shop-2/data", "./shop"],
  ["/", "/srv/shop/data", "./shop"],
])(
  "advises a project from %s with the path %s to check out into %s",
  async ([directory, path, folder]) => {
    const records = {
      list: async () => new Map([["shop", { applied: { source: { directory } } }]]),
    };
    const items = [
      { type: "volume", name: "shop.bind.data", project: "shop", path },
      { type: "volume", name: "other.bind.data", project: "other", path: `${directory}/data` },
    ];
    const [note] = await sourceNotes(records, items);
    expect(note.split(" checkout ")[1]).toBe(folder);
  },
);
