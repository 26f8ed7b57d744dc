import type { AlertReceiver } from "@flotilla/client";
import { Bell } from "lucide";
import type { VNode } from "preact";
import { ActionButtons } from "../actions/dialog.js";
import { alertTestAction } from "../actions/operations.js";
import { call } from "../api/http.js";
import { Ago, Badge, Empty, Loaded, PageHead, Section } from "../components/basics.js";
import { Problems, useDiagnosis } from "../components/problems.js";
import { Table } from "../components/table.js";
import { count, duration } from "../format.js";
import { hasRole, isLimited } from "../state/cluster.js";
import { useQuery } from "../state/use-query.js";

export function AlertsPage(): VNode {
  const diagnosis = useDiagnosis();
  return (
    <>
      <PageHead title="Alerts" subtitle="Current problems, and who is notified of them" />
      <Problems query={diagnosis} />
      <Section title="Receivers">
        {isLimited() ? (
          <Empty>
            Receivers are shared by all projects, and your access is limited to a project.
          </Empty>
        ) : (
          <Receivers />
        )}
      </Section>
    </>
  );
}

function Receivers(): VNode {
  const query = useQuery((signal) => call("GET /flotilla/v1/alerts", { signal }));
  return (
    <Loaded query={query}>
      {(receivers) => (
        <Table
          label="Receivers"
          rows={receivers}
          keyOf={({ name }) => name}
          emptyIcon={Bell}
          empty={
            <>
              <strong>Nobody is notified of problems.</strong> <code>flotilla alert add</code> adds
              a receiver.
            </>
          }
          columns={{
            Name: ({ name }) => name,
            Type: ({ type }) => type,
            Gets: ({ type, severity, delayMs }) =>
              type === "heartbeat"
                ? `a request every ${duration(delayMs)}`
                : `${severity === "error" ? "errors" : "errors and warnings"} after ${duration(delayMs)}`,
            "Last delivery": Delivery,
            Firing: ({ firing }) =>
              firing.length > 0 ? count(firing.length, "alert") : <span class="muted">none</span>,
            ...(hasRole("admin") && {
              Actions: ({ name }: AlertReceiver) => (
                <ActionButtons actions={[alertTestAction(name)]} />
              ),
            }),
          }}
        />
      )}
    </Loaded>
  );
}

function Delivery({ lastSentAt, error }: AlertReceiver): VNode {
  const last = lastSentAt === undefined ? "never" : <Ago time={lastSentAt} />;
  if (error === undefined) {
    return (
      <>
        {lastSentAt !== undefined && <Badge tone="good" label="delivered" />} {last}
      </>
    );
  }
  return (
    <>
      <Badge tone="bad" label="failing" /> last success: {last}
      <div class="muted">{error}</div>
    </>
  );
}
