import { SearchX } from "lucide";
import type { VNode } from "preact";
import { Empty, PageHead } from "../components/basics.js";
import { href } from "../state/route.js";

export function NotFound({ what }: { readonly what: string }): VNode {
  return (
    <>
      <PageHead title="Not found" />
      <Empty icon={SearchX}>
        <strong>{what} does not exist.</strong> <a href={href("projects")}>Go to the projects</a>
      </Empty>
    </>
  );
}
