/**
 * Which failures get a second try. A lost write or a second leader may occur only once, and can show as any assertion or as a poll that times
 * out. So this lists the exceptions, and all other failures are final.
 */

const failedSetup = /^(EngineStartFailed:|Error: (listen|bind) EADDRINUSE|Error: Hook timed out)/

const timeout = /^(TimeoutError:|Error: (not within|Test timed out))/

/** These end-to-end files of the agent test its messages and options. None of them audits writes, leaders or owners. */
const withoutAudits =
  /\/node-agent\/test\/.*\/(apiAccess|breakdowns|check|commands|customEngine|firstContact|idleConnections|nodeFleet|reload|sqlSettings|trouble|tutorial)(\.long)?\.e2e\./

/** `error` has the form "name: message". */
export const mayRunAgain = (file: string, error: string): boolean =>
  /\.(e2e|integration)\.test\.ts$/.test(file) &&
  (failedSetup.test(error) ||
    (timeout.test(error) && (file.includes("/test/ui/") || withoutAudits.test(file))))
