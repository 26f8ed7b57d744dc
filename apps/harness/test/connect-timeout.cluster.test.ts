import { expect, it } from "vitest";
import { FLOTILLA, FLOTILLAD } from "../src/index.js";
import { run } from "./run.js";

const REPORT = `data:text/javascript,import net from "node:net";
  process.on("exit", () => console.error(net.getDefaultAutoSelectFamilyAttemptTimeout()))`;

it.each(Object.entries({ FLOTILLA, FLOTILLAD }))(
  "%s outwaits a lost packet to a dual-stack host",
  async (_, program) => {
    const { stderr } = await run(process.execPath, ["--import", REPORT, program, "--version"]);
    // TCP repeats its first packet after a second.
    expect(Number(stderr)).toBeGreaterThan(2_000);
  },
);
