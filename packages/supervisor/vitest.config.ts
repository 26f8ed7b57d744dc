import { BaseSequencer, type TestSpecification } from "vitest/node";
import { tests } from "../../vitest.base.js";

/** The stories told to systemd, too, take longer than all the rest: who begins with them waits for nothing else. */
class StoriesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): boolean =>
      moduleId.endsWith("/conformance/systemd.full.test.ts");
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

export default tests({
  sequence: { sequencer: StoriesFirst },
});
