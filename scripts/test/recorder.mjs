import { recordResults } from "./record.mjs";
import TestReporter from "./reporter.mjs";
import { readSource } from "./source.mjs";

/** The reporter of a recorded run. It also appends each file's result to the record as soon as the file ends. */
export default class TestRecorder extends TestReporter {
  #run = { source: readSource(), depth: process.env.TEST_DEPTH, seed: process.env.TEST_SEED };
  #outcomes = new Map();

  onTestModuleEnd(module) {
    super.onTestModuleEnd(module);
    this.#record(module);
  }

  onTestRunEnd(modules, unhandledErrors) {
    super.onTestRunEnd(modules, unhandledErrors);
    // An unhandled error can arrive after its file has ended.
    for (const module of modules) this.#record(module);
  }

  #record(module) {
    const result = this.resultOf(module);
    if (this.#outcomes.get(module.id) === result.outcome) return;
    this.#outcomes.set(module.id, result.outcome);
    recordResults([result], this.#run);
  }
}
