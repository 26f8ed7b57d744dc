import { expect, it } from "vitest";
import { renamerOf } from "./display-names.js";

const rename = renamerOf(
  [{ name: "shop-db@1.service", compose: { project: "shop", service: "db" } }],
  [
    { name: "shop.bind.site.conf", path: "/srv/shop/site.conf", state: "ready" },
    { name: "shop.bind.data", path: "/srv/shop/data", state: "ready" },
    { name: "shop.bind.pinned", state: "ready" },
  ],
);

it.each([
  ["paused shop-db@1.service, plain.service", "paused shop-db-1, plain.service"],
  ["saved shop.bind.site.conf.", "saved /srv/shop/site.conf."],
  ["shop.bind.data/logs: waiting", "/srv/shop/data/logs: waiting"],
])("renames %j", (text, expected) => {
  expect(rename(text)).toBe(expected);
});

it.each(["shop.bind.pinned", "shop.bind.data@0a1b", "volumes/shop.bind.data/0a1b"])(
  "keeps %j, which is no path in place",
  (text) => {
    expect(rename(text)).toBe(text);
  },
);
