import { recordResults } from "./record.mjs";
import TestReporter from "./reporter.mjs";
import { lastWriteTo, readSource } from "./source.mjs";

/** Hashing the source after each of the many quick files would take minutes. An edit causes a check at once. */
const SOURCE_CHECK_INTERVAL_MS = 30_000;

/**
 * The reporter of a recorded run. It also appends each file's result to the record as soon as the file ends.
 * It stops doing so once the source differs from the one that the run has built.
 */
export default class TestRecorder extends TestReporter {
  #run = { source: readSource(), depth: process.env.TEST_DEPTH, seed: process.env.TEST_SEED };
  #outcomes = new Map();
  #isBuiltSource = this.#run.source.hash === process.env.TEST_SOURCE;
  #checkedAt = performance.now();
  #writtenAt = lastWriteTo(this.#run.source);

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
    if (this.#isSourceUnchanged()) recordResults([result], this.#run);
  }

  #isSourceUnchanged() {
    const isDue = performance.now() - this.#checkedAt > SOURCE_CHECK_INTERVAL_MS;
    const writtenAt = lastWriteTo(this.#run.source);
    if (this.#isBuiltSource && (isDue || writtenAt !== this.#writtenAt)) {
      this.#isBuiltSource = readSource().hash === this.#run.source.hash;
      this.#checkedAt = performance.now();
      this.#writtenAt = writtenAt;
    }
    return this.#isBuiltSource;
  }
}
