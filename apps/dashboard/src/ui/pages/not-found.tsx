import type { VNode } from "preact";
import { Empty, PageHead } from "../components/basics.js";
import { href } from "../state/route.js";

export function NotFound({ what }: { readonly what: string }): VNode {
  return (
    <>
      <PageHead title="Not found" />
      <Empty>
        {what} does not exist. <a href={href()}>Go to the overview</a>.
      </Empty>
    </>
  );
}
