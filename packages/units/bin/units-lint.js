#!/usr/bin/env node
import { main } from "../dist/lint.js";

// A reader such as `head` may close the pipe early.
process.stdout.on("error", (error) => {
  if (error.code !== "EPIPE") throw error;
});
const writerOf = (stream) => (text) => stream.write(text);
process.exitCode = main(process.argv.slice(2), writerOf(process.stdout), writerOf(process.stderr));
