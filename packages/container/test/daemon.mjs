// A daemon to be killed by test/daemon.integration.test.ts: starts units and says where they are.
const { module, script, container, limits, rootDirectory, note, hold, ...options } = JSON.parse(
  process.argv[2],
);
const { createRuntime } = await import(module);
const runtime = await createRuntime(options);
const sandbox = await runtime.create({
  id: "victim.service",
  notify: true,
  ...limits,
  ...(rootDirectory ? { rootDirectory } : {}),
});
if (note) runtime.note("n", note);
if (hold) runtime.hold(hold);
let output = "";
sandbox.onOutput = ({ data }) => {
  output += Buffer.from(data).toString();
  if (output.endsWith("ready\n")) {
    void sandbox.pids().then((pids) => {
      console.log(
        JSON.stringify({ helper: runtime.helperPid, pids, ignored: sandbox.ignoredLimits }),
      );
    });
  }
};
await sandbox.exec({
  path: "/bin/sh",
  argv: ["sh", "-c", script],
  environment: { NOTIFY_SOCKET: sandbox.notifySocket },
  tag: "main",
  ...(container ? { container } : {}),
});
