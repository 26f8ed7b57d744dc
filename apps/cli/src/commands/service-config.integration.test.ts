import { ClientError } from "@flotilla/client";
import { Command } from "commander";
import { expect, it } from "vitest";
import { Output } from "../output/output.js";
import { addServiceConfig } from "./service-config.js";

/** Runs the command against a node that gives these answers, one for each request. */
async function run(args: string, ...answers: unknown[]) {
  const lines: string[] = [];
  const write = async (text: string) => void lines.push(text);
  async function service() {
    const answer = answers.shift() ?? new Error("no more answers");
    if (answer instanceof Error) throw answer;
    return { endpoints: [{}, { config: answer }] };
  }
  const context = { api: { service }, output: new Output({ format: "text", write }), warn: write };
  const program = new Command();
  addServiceConfig(program, () => context);
  const words = ["service-config", ...args.split(" ")];
  await program.parseAsync(words, { from: "user" }).catch(({ message }) => lines.push(message));
  return lines;
}

it("prints all settings, or the value of one", async () => {
  expect(await run("db", { a: "1", b: "2" })).toEqual(["a=1\nb=2\n"]);
  expect(await run("db b", { a: "1", b: "2" })).toEqual(["2\n"]);
  expect(await run("db c", { a: "1" })).toEqual(['service "db" does not publish the setting c']);
});

it("watches for changes, also before the service exists and through an outage", async () => {
  const [missing, down] = [
    new ClientError("not-found", ""),
    new ClientError("unreachable", "down"),
  ];
  expect(
    await run("db a --watch", missing, { a: "1" }, down, { a: "1", b: "" }, { a: "2" }),
  ).toEqual(["1\n", "WARNING: down; retrying", "2\n", "no more answers"]);
});
