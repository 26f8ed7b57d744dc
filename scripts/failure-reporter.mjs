/** A vitest reporter that prints each failure when it happens. The default reporter waits for the end of the run. */
export default class FailureReporter {
  onTestCaseResult(test) {
    const { state, errors } = test.result();
    if (state === "failed") print(`${test.module.relativeModuleId} > ${test.fullName}`, errors);
  }

  onTestSuiteResult(suite) {
    print(`${suite.module.relativeModuleId} > ${suite.fullName}`, suite.errors());
  }

  onTestModuleEnd(module) {
    print(module.relativeModuleId, module.errors());
  }
}

function print(place, errors) {
  for (const { stack, message, diff, cause } of errors) {
    const text = [stack ?? message, diff, cause && `Caused by: ${cause.message}`].filter(Boolean);
    console.log(`FAILED ${place}\n${text.join("\n").split("\n").slice(0, 40).join("\n")}`);
  }
}
