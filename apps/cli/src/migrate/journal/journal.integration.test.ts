import { expect, it } from "vitest";
import { folderWith } from "../../../test/folder.js";
import { Journal } from "./journal.js";
import { lockDirectory } from "./lock.js";

it.runIf(process.platform === "linux")("admits one command at a time", async () => {
  const directory = folderWith({ lock: "" });
  {
    await using _first = await lockDirectory(directory);
    await expect(lockDirectory(directory)).rejects.toThrow("another flotilla migrate");
  }
  await using _second = await lockDirectory(directory);
});

it.each(["", "null", "{}", '{"version":2}'])(
  "does not take %j for an empty journal",
  async (text) => {
    await expect(Journal.read(folderWith({ "journal.json": text }))).rejects.toThrow(
      /cannot read .*journal.json/,
    );
  },
);
