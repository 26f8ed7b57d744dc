import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const OUT = "x-flotilla: { checkpoint: false }";
const file = (out: string, top = "") =>
  web(
    `volumes:
  - cache:/a
  - { type: volume, source: logs, target: /b, ${out} }
  - { type: bind, source: ./data, target: /c, ${out} }
  - { type: bind, source: /srv/media, target: /d, ${out} }`,
    `volumes: { cache: { ${out} }, logs: {} }\n${top}`,
  );

it("tells checkpoints: 0 from no setting", async () => {
  const { checkpoints } = await convert(file("", "x-flotilla: { checkpoints: 0 }"));
  expect(checkpoints).toEqual({ onRequest: true, exclude: [] });
});

it("reads the settings of checkpoints, which change no unit", async () => {
  const [plain, set] = [
    await convert(file("")),
    await convert(file(OUT, "x-flotilla: { checkpoints: 3 }")),
  ];
  expect(plain.checkpoints).toEqual({ exclude: [] });
  expect(set.checkpoints).toEqual({
    keep: 3,
    exclude: ["/app/data", "/srv/media", "shop.bind.data", "shop_cache", "shop_logs"],
  });
  expect(set.of("web").content).toBe(plain.of("web").content);
});

it("reads checkpoint: true, which changes no unit either", async () => {
  const [plain, set] = [await convert(file("")), await convert(file(OUT.replace("false", "true")))];
  expect(set.checkpoints).toEqual({
    exclude: [],
    include: ["/app/data", "/srv/media", "shop.bind.data", "shop_cache", "shop_logs"],
  });
  expect(set.of("web").content).toBe(plain.of("web").content);
});

it.each([
  [file("", "x-flotilla: { checkpoints: 11 }"), /x-flotilla\.checkpoints: expected the number/],
  [file("", "x-flotilla: { checkpoints: true }"), /from 0 to 10/],
  [
    web("volumes: [db:/a]", "volumes: { db: { x-flotilla: { checkpoint: never } } }"),
    /checkpoint: expected true or false/,
  ],
  [web(`volumes: [{ type: volume, target: /a, ${OUT} }]`), /has no name to leave out/],
])("refuses %j", async (text, message) => {
  await expect(convert(text)).rejects.toThrow(message);
});
