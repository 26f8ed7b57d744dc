import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { folderWith } from "../../../test/folder.js";
import { readableOptions } from "./snap-files.js";

it("gives Docker's snap a copy of the files that a move has written", async () => {
  const own = folderWith({ "shop.env": "A=1" });
  const files = ["/home/ann/shop/compose.yaml"];
  const options = { directory: "/home/ann/shop", files, envFiles: [`${own}/shop.env`] };
  expect(await readableOptions(options, own, `${own}/absent`)).toBe(options);

  const common = folderWith({ lock: "" });
  const readable = await readableOptions(options, own, common);
  expect(readable).toEqual({ ...options, envFiles: [`${common}/flotilla-migrate/shop.env`] });
  expect(readFileSync(readable.envFiles[0], "utf8")).toBe("A=1");
});
